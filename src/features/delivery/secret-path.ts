// Recognises the URLs of services whose path is the secret. The console uses it, too.

const SERVICES = [
  /^hooks\.slack(?:-gov)?\.com\/./,
  /^(?:\w+\.)?discord(?:app)?\.com\/api\/(?:v\d+\/)?webhooks\/./,
  /^[\w-]+\.webhook\.office\.com\/./,
  /^api\.telegram\.org\/bot./,
  /^hooks\.zapier\.com\/./,
  /^hook\.\w+\.make\.com\/./,
];

export const hasSecretPath = ({ hostname, pathname }: URL): boolean =>
  SERVICES.some((service) => service.test(hostname + pathname));
