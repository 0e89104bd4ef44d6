// The schema of the list of open problems.
import { z } from 'zod';
import { PROBLEM_KINDS } from '../../../features/status/report.ts';
import { text } from './common-schemas.ts';

const openProblem = z
  .strictObject({
    kind: text(`Later versions can add kinds. Today: ${PROBLEM_KINDS.map((kind) => `\`${kind}\``).join(', ')}.`),
    name: text('Of the source, subscription, node, instance or setting.').nullable(),
    summary: text('What is wrong, for people.'),
    text: text('The same, followed by what to do.'),
    path: text('Its page in the console.'),
  })
  .meta({ id: 'OpenProblem' });

export const openProblems = z
  .array(openProblem)
  .meta({ description: 'What needs a person. Kind and name stay the same while a problem lasts.' });
