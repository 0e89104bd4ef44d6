// The roles of the processes, and how they are named and shown.
// The console imports this file, so it imports nothing.

export const ROLES = ['instance', 'keeper', 'push', 'archiver'] as const;
export type Role = (typeof ROLES)[number];

export const ROLE_NOUNS: Readonly<Record<Role, string>> = {
  instance: 'instance',
  keeper: 'keeper',
  push: 'push worker',
  archiver: 'archiver',
};

/** One role on all machines. `missing` has the names that are known of those that do not run. */
export type RoleReport = {
  readonly role: Role;
  readonly running: number;
  readonly wanted: number;
  readonly missing: readonly string[];
};

/** Machines that run the same compose file have the same names of containers. */
export const nameOnMachine = (name: string, machine: string): string => (machine === '' ? name : `${name}@${machine}`);
export const machineOf = (name: string): string => name.split('@')[1] ?? '';

/** Such as "Push workers". */
export const roleTitle = (role: Role): string => `${ROLE_NOUNS[role].replace(/^./, (first) => first.toUpperCase())}s`;

export const missingText = ({ missing }: Pick<RoleReport, 'missing'>): string =>
  missing.length === 0 ? '' : `; missing: ${missing.join(', ')}`;
