// Lets a test act between the parts of a migration in another process.
const SCRIPT = new URL('../../../src/features/delivery/redis/delivery-script.ts', import.meta.url);

/** A `preload` for `ServiceProcess`. `code` runs before each call of the migration of subscriptions, with `call` and a counter `seen`. */
export const beforeMigrationCall = (code: string): string => `
  const { DeliveryScript } = await import('${SCRIPT.href}');
  const { run } = DeliveryScript.prototype;
  let seen = 0;
  DeliveryScript.prototype.run = async function (shard, calls, at) {
    const call = JSON.parse(calls[0]);
    if (['adopt', 'index', 'correct', 'endAdoption'].includes(call.kind)) { ${code} }
    return run.call(this, shard, calls, at);
  };`;
