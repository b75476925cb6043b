/**
 * Everything needed to replay a policy engine run. The source is an input stored by the DC, a file saved from one, or a
 * CIB in Pacemaker XML.
 */
import type { StoredInput } from '@systole/api';
import { type Cib, policyInput } from '@systole/cib';
import { SystoleError, withErrorContext } from '@systole/kernel';
import { type Decision, schedule, timeFor, transitionDigest } from '@systole/pe';
import { readCibXml } from './cib-xml.ts';
import { clusterTimeZone } from '../host/time-zone.ts';

export interface StoredDecision {
  readonly cib: Cib;
  /** The policy engine's current time, as Unix time in milliseconds. */
  readonly at: number;
  /** The time zone for dates in rules. */
  readonly timeZone: string;
  /** Whether secrets may have been redacted. */
  readonly mayBeMasked: boolean;
  /** Absent for a plain CIB, which has no recorded decision. */
  readonly origin?: Omit<StoredInput, 'cib'>;
}

export const isStoredInput = (text: string): boolean => /^\s*\{[^{]{0,4096}"systole-input\//.test(text);

/** @throws SystoleError `invalid` if the value is not a policy engine input in a supported format. */
export async function readStoredInput(value: unknown, name: string): Promise<StoredDecision> {
  const { cib, ...origin } = (value ?? {}) as Partial<StoredInput>;
  if (origin.format !== 'systole-input/1' || typeof origin.at !== 'number' || typeof origin.transition !== 'string')
    throw new SystoleError('invalid', `${name} is not a policy engine input in a format that this release supports`);
  const { at } = origin;
  return {
    cib: await checkedCib(cib, name),
    at,
    // Releases that did not record a time zone always used UTC.
    timeZone: origin.timeZone ?? 'UTC',
    mayBeMasked: origin.isMasked === true,
    origin: origin as Omit<StoredInput, 'cib'>,
  };
}

/** Parses a stored input, a JSON CIB or Pacemaker XML. `clock` is the time to use if the CIB does not record one. */
export async function readStoredDecision(
  text: string,
  name: string,
  clock: number,
  remark: (text: string) => void = () => {},
): Promise<StoredDecision> {
  if (text.trimStart().startsWith('{')) {
    const value = withErrorContext<unknown>('invalid', name, () => JSON.parse(text));
    return isStoredInput(text) ? await readStoredInput(value, name) : ofCib(await checkedCib(value, name), clock);
  }
  const { cib, notes } = readCibXml(text, name);
  for (const { kind, line, element, message } of notes)
    if (kind === 'ignored') remark(`${name}:${line}: ${element}: ${message}`);
  return ofCib(cib, clock);
}

const ofCib = (cib: Cib, clock: number): StoredDecision => ({
  cib,
  at: timeFor(cib, undefined, clock),
  timeZone: clusterTimeZone(),
  mayBeMasked: true,
});

async function checkedCib(value: unknown, name: string): Promise<Cib> {
  // Imported lazily, because loading the schemas takes longer than most policy engine runs.
  const { checkCib } = await import('@systole/cib/schema');
  const checked = checkCib(value);
  if (checked.ok) return checked.value;
  const problems = checked.error.map(({ path, message }) => `${name}: ${path}: ${message}`);
  throw new SystoleError('invalid', problems.join('\n'));
}

export interface ReplayedDecision {
  readonly decision: Decision;
  /** Whether the result matches the original decision; undefined if that cannot be determined. */
  readonly isSame?: boolean;
}

/** @throws SystoleError `failed` if the policy engine fails again on an input that it originally failed on. */
export function replayDecision({ cib, at, timeZone, mayBeMasked, origin }: StoredDecision): ReplayedDecision {
  let decision: Decision;
  try {
    decision = schedule(policyInput(cib, 'recorded'), { now: at, timeZone, mayBeMasked });
  } catch (error) {
    if (origin?.failure === undefined) throw error;
    const message = error instanceof Error ? error.message : String(error);
    throw new SystoleError('failed', `the policy engine still fails on this input: ${message}`, { cause: error });
  }
  if (origin === undefined || mayBeMasked) return { decision };
  return { decision, isSame: transitionDigest(decision.transition) === origin.decision };
}
