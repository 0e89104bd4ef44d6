// What the stored configuration offers to routes.
import type { EventEmitter } from 'node:events';
import type { SetupEditor } from './editor.ts';
import type { Surroundings } from './entry-rules.ts';
import type { SetupStore } from './stored-entry.ts';

export type SetupDeps = Pick<Surroundings, 'known' | 'inFile'> & {
  readonly editor: SetupEditor;
  readonly store: Pick<SetupStore, 'history'>;
  /** Emits `change` when other entries may be in force. */
  readonly changes: EventEmitter;
  /** Whether the store can have entries at all. */
  readonly isOn: () => boolean;
  readonly whyNoKey: () => string;
  readonly problems: () => readonly string[];
  /** Who can connect. `container`: only its host, whose requests come from a gateway. */
  readonly reach: 'machine' | 'container' | 'network';
};
