// Guesses from the address of a chat in which format it wants a notice.

export const CHAT_FORMATS = [
  ['slack', 'Slack, or a chat with the same format'],
  ['discord', 'Discord'],
  ['teams', 'Microsoft Teams'],
  ['text', 'Plain text, as for ntfy'],
] as const;

const HOSTS = [
  [/^hooks\.slack(?:-gov)?\.com$/, 'slack'],
  [/(?:^|\.)discord(?:app)?\.com$/, 'discord'],
  [/\.(?:logic\.azure|powerplatform|webhook\.office)\.com$/, 'teams'],
  [/(?:^|\.)ntfy\./, 'text'],
] as const;

export function chatFormatOf(address: string): string {
  const { hostname = '', pathname = '' } = URL.parse(address) ?? {};
  // Discord takes the format of Slack under this path.
  if (pathname.endsWith('/slack')) return 'slack';
  const [, format] = HOSTS.find(([host]) => host.test(hostname)) ?? [];
  // Mattermost and Rocket.Chat have such paths.
  return format ?? (/^\/(?:hooks|services)\//.test(pathname) ? 'slack' : 'text');
}
