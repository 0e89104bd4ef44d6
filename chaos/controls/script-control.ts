// Removes a check from the save script, to prove that the checker finds the errors.

type Change = { readonly from: string; readonly to: string };

const CHANGES = {
  // Appends duplicates, too.
  'no-index': { from: "  id = redis.call('HGET', index, digest)", to: '  id = false' },
  // Accepts writers that lost their lock. The index still prevents duplicates, so only the count of lost locks changes.
  'no-token': { from: "elseif redis.call('GET', lock) ~= lockValue then", to: 'elseif false then' },
  // The store forgets who saved an item, so that a retry looks like a second save.
  'no-replay': {
    from: 'savedKind, source, creator = fields[4]:match(META)',
    to: "savedKind, source = fields[4]:match(META); creator = 'forgotten'",
  },
} as const satisfies Record<string, Change>;

/** The checks that can be removed, as in CHAOS_CONTROL. */
export type ScriptControl = keyof typeof CHANGES;

export const SCRIPT_CONTROLS = Object.keys(CHANGES) as readonly ScriptControl[];

/** The script for a value of CHAOS_CONTROL. Throws if the value is unknown. */
export function controlledScript(control: string, script: string): string {
  const change = Object.entries(CHANGES).find(([name]) => name === control)?.[1];
  if (change === undefined) {
    throw new Error(`CHAOS_CONTROL must be one of ${SCRIPT_CONTROLS.join(', ')}, not "${control}".`);
  }
  return changedOnce(script, change);
}

/** Throws unless the text occurs exactly once, so that every control has an effect. */
export function changedOnce(script: string, { from, to }: Change): string {
  const parts = script.split(from);
  if (parts.length !== 2) throw new Error(`The script has "${from}" ${parts.length - 1} times, expected once.`);
  return parts.join(to);
}
