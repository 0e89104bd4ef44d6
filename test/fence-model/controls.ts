// For each rule of the fence, the text of the source that the model takes out, and a seed that then loses an item.
// Those without a seed have a schedule.
type Control = {
  readonly file?: string;
  readonly text?: string;
  readonly by?: string;
  readonly seed?: number | undefined;
};

const inFile = (file: string) => (text: string, by: string, seed?: number) => ({ file, text, by, seed });
const rules = inFile('keeper/fence-rules.ts');
const change = inFile('keeper/level-change.ts');
const session = inFile('keeper/fence-session.ts');
const saves = inFile('redis/confirm/acknowledgement.ts');

export const CONTROLS: Readonly<Record<string, Control>> = {
  'no-password': session('if (requires) commands', 'if (false) commands', 8),
  'keepers-overlap': session("['CLIENT', 'KILL', 'USER', FENCE_USER]", "['PING']"),
  'marks-not-on-disk': session("['ACL', 'SAVE']", "['PING']", 4),
  'offers-survive-a-restart': { seed: 1 },
  'empty-node-follows': {},
  'any-master': rules(' || !best.includes(master)', '', 8),
  'no-quorum': rules("isEverybody ? 'everybody' : null", "isEverybody ? 'everybody' : 'majority'", 113),
  'empty-node-votes': rules('isMajority(namesOf(witnesses), voters)', 'isMajority([...nodes.keys()], voters)', 379),
  'stale-disk-counts': rules("marks.copy !== 'stale'", 'true'),
  'disk-as-good-as-memory': rules('running.length > 0 ? running : holders', 'holders', 15),
  'silent-voter-ignored': change('(standing.mayMissBetter && !change.acceptsRestarted)', 'false', 57),
  'joins-while-rewriting': rules('(!isRewriting || hasInMemory(marks, top))', 'true'),
  'voters-jump': rules('nextVoters(voters, wanted);', 'wanted.length > 2 ? wanted : voters;'),
  'number-used-again': change('marks.requires?.number', 'marks.holds?.number', 280),
  'few-are-bound': change(' || standingAt(bound).quorum !== standing.quorum', ''),
  'master-is-a-replica': change('leader.state.follows !== null', 'false'),
  'level-stays-open': change(', open: null', ''),
  'joins-without-data': change(' && state.offset >= offset', ''),
  'few-hold-the-level': change('!isMajority([master, ...marked.keys()], plan.voters)', 'false', 274),
  'holder-is-no-member': change('[master, ...caughtUp.keys()]', '[master, ...marked.keys()]'),
  'level-not-read-again': saves(
    "expected === 'hidden' ? expected : noteLevel(replies.at(-2))",
    '(noteLevel(replies.at(-2)), expected)',
  ),
  'any-level-will-do': saves(' || !isSameLevel(expected, found)', ''),
  'any-replica-will-do': saves('found.members.filter((node) => node !== master)', '[]', 7),
};
