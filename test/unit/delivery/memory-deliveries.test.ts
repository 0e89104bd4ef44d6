// The examples of deliveries, against the store in memory. delivery-examples.test.ts runs the same against Redis.
import { type OpenExampleStore, transitionExamples } from '../../support/delivery-examples.ts';
import { ruleExamples } from '../../support/delivery-rule-examples.ts';
import { MemoryDeliveries } from '../../support/memory-deliveries.ts';

const open: OpenExampleStore = async (maxWaiting) => {
  const deliveries = new MemoryDeliveries();
  if (maxWaiting !== undefined) deliveries.maxWaiting = maxWaiting;
  return {
    deliveries,
    save: async (contents, source = 'anonymous') =>
      contents.map((one) => deliveries.save(JSON.stringify(one), source).id),
    erase: async (id) => deliveries.erase(id),
    expireAll: async () => deliveries.expireAll(),
  };
};

transitionExamples(open);
ruleExamples(open);
