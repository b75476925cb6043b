/** Launches and inspects the runs of `ocf:systole:job`. */
import { dirname } from 'node:path';
import type { Job } from '@systole/cib';
import { defined, exitCode } from '@systole/kernel';
import { baseEnvironment, describeProcessEnd, exitReason, mountCheck } from '@systole/ra';
import type { Inspection } from '@systole/services/jobs/tend';
import type { Site } from './calendar.ts';
import { stoppedUnitEnding, valueIn } from './unit-ending.ts';

/** Both actions may stop processes. This is in addition to the job's own time for that, and covers systemd's default for a unit. */
const marginMs = 120_000;

async function callAgent(
  { run, places }: Site,
  { resource, parameters }: Job,
  action: string,
  id: string,
  wrapper: readonly string[] = [],
) {
  const timeoutMs = (Number(parameters.get('kill_after')) || 0) * 1500 + marginMs;
  const environment = {
    ...baseEnvironment(places),
    OCF_RESOURCE_INSTANCE: resource,
    OCF_RESKEY_CRM_meta_timeout: String(timeoutMs),
  };
  const argv = [...wrapper, `${dirname(places.helpers)}/agents/job/job`, action, id];
  const { outcome, stdout, stderr } = await run({ argv, environment, stdin: '' }, timeoutMs);
  const code = outcome.type === 'exited' ? outcome.code : undefined;
  return { code, stdout, problem: exitReason(stderr) ?? `the agent has failed: ${describeProcessEnd(outcome)}` };
}

/** A run needs the mounts with its data, like the start of a service. Returns the problem, if any. */
export async function launchRun(
  site: Site,
  job: Job,
  id: string,
  mounts: { readonly points: readonly string[]; readonly storage: string },
): Promise<string | undefined> {
  const check = mountCheck(site.places, { resource: job.resource, unit: job.unit ?? '', ...mounts });
  const { code, problem } = await callAgent(site, job, 'launch', id, check);
  return code === exitCode.ok || code === exitCode.notRunning ? undefined : problem;
}

const results = ['succeeded', 'failed', 'timedOut', 'interrupted'] as const;
const states = ['ready', 'stopped', 'running'] as const;

/** @throws Error if the agent fails. */
export async function inspectRun(site: Site, job: Job, id = ''): Promise<Inspection> {
  const { code, stdout, problem } = await callAgent(site, job, 'inspect', id);
  if (code !== exitCode.ok) throw new Error(problem);
  const [, boot = '', word, at, cause] = /^(\S+) (\w+)(?: (\d+))?(?: (.+))?\n/.exec(stdout) ?? [];
  const [state, result] = [states.find((one) => one === word), results.find((one) => one === word)];
  if (state !== undefined) return { boot, state };
  const shown = cause?.replaceAll(' ', '\n') ?? '';
  const ending =
    word === 'exited'
      ? stoppedUnitEnding(job.unit ?? '', shown, valueIn(shown, 'Start') === '0')
      : result && { result, ...defined({ cause }) };
  if (ending === undefined) throw new Error(`cannot parse the answer of the job agent: ${JSON.stringify(stdout)}`);
  return { boot, state: 'ended', ending: { ...ending, endedAt: Number(at) } };
}
