// items import --dry-run: what an import would save, without a service.
import type { Output } from './output.ts';
import type { EqualRows } from './equal-rows.ts';
import { reasonFor } from './failed-lines.ts';
import type { importLines } from './import-lines.ts';

const SHOWN_ITEMS = 3;
const SHOWN_FAILURES = 5;

/** Prints the first items as they would be sent, and the reasons of the first failed lines. Returns how many fail. */
export async function previewImport(
  lines: ReturnType<typeof importLines>,
  equalRows: EqualRows | null,
  output: Output,
  signal: AbortSignal,
): Promise<number> {
  const counts = { items: 0, failed: 0 };
  for await (const { bytes, tag } of lines) {
    signal.throwIfAborted();
    if (tag.failure !== null) {
      if (++counts.failed <= SHOWN_FAILURES) output.say(reasonFor(tag.line, tag.failure));
    } else if (bytes !== null && ++counts.items <= SHOWN_ITEMS) await output.line(Buffer.from(bytes).toString());
  }
  for (const note of equalRows?.notes() ?? []) output.say(note);
  if (output.isJson) await output.json({ dryRun: true, ...counts });
  else output.say(`Nothing was sent. Items in the file: ${counts.items}. Lines that fail: ${counts.failed}.`);
  return counts.failed;
}
