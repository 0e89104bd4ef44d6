// Validates the body of PUT …/secrets.
import { type NewSecrets, newSecrets, replacesSecrets } from '../../../features/setup/next-secrets.ts';
import { nullFieldsOf, nullProblem } from '../../server/request/null-fields.ts';
import { parseBody } from '../../server/request/validation.ts';

/** What is left out stays, so a null that counted as absent would keep a secret that somebody wants to remove. */
export function readSecrets(sent: unknown): NewSecrets {
  const nulls = nullFieldsOf(sent);
  const given = parseBody(newSecrets, sent);
  if (nulls.includes('secrets') && !replacesSecrets(given))
    throw nullProblem('secrets', 'send [] to remove the secrets, or leave it out to keep them');
  if (nulls[0] !== undefined && Object.keys(given).length === 0)
    throw nullProblem(nulls[0], 'it would change nothing; send "secrets" or a number in "keep" to remove secrets');
  return given;
}
