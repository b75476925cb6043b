/**
 * Checks a witness before it is added. Its vote is not requested until a node fails, so a wrong path or URL would
 * otherwise go unnoticed, while two-node mode no longer applies.
 */
import { access, constants, readFile } from 'node:fs/promises';
import { errorText } from '@systole/linux/system/error-text';
import type { DaemonConfiguration } from '../../configuration/configuration.ts';
import { requestWitness } from './http-request.ts';
import { readAnswer } from './http-transport.ts';

type Device = NonNullable<DaemonConfiguration['quorum']['device']>;

const requestTimeoutMs = 5000;

/** Returns the reason why this node cannot use the witness, if there is one. Nothing is written. */
export async function witnessProblem({ disk, http, http_token: tokenFile }: Device): Promise<string | undefined> {
  const signal = AbortSignal.timeout(requestTimeoutMs);
  const problem = (reason: string): string => `cannot use the witness ${disk ?? http}: ${reason}`;
  try {
    if (disk !== undefined) await access(disk, constants.R_OK | constants.W_OK);
    if (http === undefined) return undefined;
    const token = tokenFile === undefined ? undefined : (await readFile(tokenFile, 'utf8')).trim();
    const headers = token === undefined ? {} : { authorization: `Bearer ${token}` };
    const answer = readAnswer(await requestWitness(new URL(http), { method: 'GET', headers, signal }));
    return answer.type === 'failed' ? problem(answer.problem) : undefined;
  } catch (error) {
    return problem(signal.aborted ? `timeout after ${requestTimeoutMs / 1000} s` : errorText(error));
  }
}
