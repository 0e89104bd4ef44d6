// Process entry of the keeper.
import { runAsProcess } from '../app/entry.ts';
import { loadKeeperConfig, startKeeper } from './keeper-runtime.ts';

await runAsProcess(loadKeeperConfig, startKeeper);
