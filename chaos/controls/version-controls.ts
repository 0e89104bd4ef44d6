// Changes what an instance reports to the delivery script, to prove that the checker finds wrong versions.

/** By the value of CHAOS_CONTROL. Each changes the JSON of a call that settles items. */
export const VERSION_CONTROLS: Readonly<Record<string, (call: string) => string>> = {
  // No confirmation raises a version.
  'versions-not-raised': (call) => call.replaceAll(/"object":"\w+",/g, ''),
  // A parked item raises it, too.
  'versions-unconfirmed': (call) => call.replaceAll(/("object":"\w+"[^}]*"disposition":)"park"/g, '$1"done"'),
};
