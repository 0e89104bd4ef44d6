// Runs before each file. A property without a seed of its own gets the same inputs every time, so a red run can be repeated.
import fc from 'fast-check';

fc.configureGlobal({ seed: 1 });
