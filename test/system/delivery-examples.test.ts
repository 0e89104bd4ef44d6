// The examples of deliveries, against Redis. memory-deliveries.test.ts runs the same against the store in memory.
import { type OpenExampleStore, transitionExamples } from '../support/delivery-examples.ts';
import { ruleExamples } from '../support/delivery-rule-examples.ts';
import { openRedisStore } from '../support/redis-deliveries.ts';

const open: OpenExampleStore = async (maxWaiting) => {
  if (maxWaiting === undefined) return openRedisStore();
  const store = await openRedisStore(1);
  return { ...store, deliveries: await store.instance({ maxWaiting }) };
};

transitionExamples(open);
ruleExamples(open);
