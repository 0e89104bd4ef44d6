// Gets the service and its baseline ready to save.
import type { Deployment } from './deployment.ts';
import { saveStream } from './requests.ts';
import { type Shape, times } from './shapes.ts';
import type { Tools } from './tools.ts';

/** Empties the baseline, and has V8 compile the code for these shapes on both sides. */
export async function warmUp(
  { baseline, sized }: Tools,
  deployment: Deployment,
  shapes: readonly Shape[],
): Promise<void> {
  await baseline.empty();
  for (const ask of [deployment.ask, baseline.ask])
    for (const { count, make } of shapes) await saveStream(ask, times(sized(count), make));
}
