// Makes a failing plan as small as it can be while it has the same kind of violation.
import type { AnyPlan, Simulation } from './simulation.ts';
import { realNowMs } from './virtual-time.ts';

const MAX_MS = 60_000;

export async function shrink(
  simulation: Simulation,
  failing: AnyPlan,
  stillFails: (plan: AnyPlan) => Promise<boolean>,
): Promise<AnyPlan> {
  const untilMs = realNowMs() + MAX_MS;
  let plan = failing;
  const attempt = async (smaller: AnyPlan): Promise<boolean> => {
    const isSame = JSON.stringify(smaller) === JSON.stringify(plan);
    if (isSame || realNowMs() > untilMs || !(await stillFails(smaller))) return false;
    plan = smaller;
    return true;
  };
  const simplify = async (): Promise<boolean> => {
    for (const smaller of simulation.simpler(plan)) if (await attempt(smaller)) return true;
    return false;
  };
  for (let size = Math.ceil(plan.events.length / 3); size > 0; size = size === 1 ? 0 : Math.ceil(size / 2)) {
    for (let end = plan.events.length; end > 0; end -= size)
      await attempt({ ...plan, events: plan.events.toSpliced(Math.max(0, end - size), Math.min(size, end)) });
  }
  while (await simplify());
  return plan;
}
