// Parses JSON pointers (RFC 6901).

const POINTER = /^(\/([^~/]|~[01])*)+$/;

/** The steps of a pointer to a field. Returns null if it is invalid. */
export function pathOf(pointer: string): string[] | null {
  if (!POINTER.test(pointer)) return null;
  const steps = pointer.slice(1).split('/');
  return steps.map((step) => step.replaceAll('~1', '/').replaceAll('~0', '~'));
}
