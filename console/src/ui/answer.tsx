// What an endpoint or worker said about an attempt.

type Props = { readonly error: string | null; readonly status: number | null; readonly answer: string | null };

/** The service records an ended lease in two words. */
export const errorText = (error: string): string =>
  error === 'no response' ? 'the worker did not answer in time, and its lease ended' : error;

export function Answer({ error, status, answer }: Props) {
  // The error of a push repeats its status.
  const said = status !== null && error === `status ${status}` ? null : error;
  if (said === null && !answer && status === null) return null;
  return (
    <div class="answer">
      {status !== null && <b class={status < 300 && error === null ? 'good' : 'bad'}>HTTP {status}</b>}
      {said !== null && <pre>{errorText(said)}</pre>}
      {answer && <pre>{answer}</pre>}
    </div>
  );
}
