// Frees large buffers at once. Left to the garbage collector, they cause about one full collection for each file.

/** Frees the memory behind these bytes at once, so nothing else may use any of it. Small ones can share Node's pool, and stay. */
export function free({ buffer, byteLength }: ArrayBufferView): void {
  // Node 20 cannot.
  if (byteLength > Buffer.poolSize && 'transfer' in buffer) buffer.transfer(0);
}
