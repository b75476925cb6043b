/** What a resident agent's function receives, and how its errors are reported. */
import { expect, test } from 'vitest';
import { type ResidentAgent, residentFor } from '../src/resident.ts';
import { callAgent } from './call-agent.ts';

test('a call separates parameters from meta attributes', async () => {
  const environment = { OCF_RESKEY_ip: '192.0.2.1', OCF_RESKEY_CRM_meta_interval: '2000', OTHER: '1' };
  const { output } = await callAgent(
    ({ parameters, meta }) => Promise.resolve({ code: 0, output: JSON.stringify([parameters, meta]) }),
    { environment },
  );
  expect(output).toBe('[{"ip":"192.0.2.1"},{"interval":"2000"}]');
});

test('a program gets its input and the environment of the call, and a missing one is a result', async () => {
  const agent: ResidentAgent = async ({ run }) => {
    const { stdout } = await run(['sh', '-c', 'cat; echo " $A$B"'], { stdin: 'input', environment: { B: '2' } });
    const { outcome } = await run(['no-such-program'], { timeoutMs: 10_000 });
    return { code: 0, output: stdout + outcome.type };
  };
  expect(await callAgent(agent, { environment: { A: '1' } })).toMatchObject({ output: 'input 12\nnotStarted' });
});

test('an aborted call starts no program, and its error becomes exit code 1', async () => {
  const agent: ResidentAgent = async ({ run }) => ({ code: 0, output: (await run(['true'])).stdout });
  const signal = AbortSignal.abort(new Error('cancelled'));
  expect(await callAgent(agent, { signal })).toMatchObject({ code: 1, reason: 'cancelled' });
});

test('a command behind a wrapper, or from another installation, is not a call', () => {
  const program = '/ra/drivers/health-check';
  expect(residentFor([program], '/ra')).toBe('health-check');
  expect([residentFor(['/ra/drivers/trace', program], '/ra'), residentFor([program], '/opt')]).toEqual([
    undefined,
    undefined,
  ]);
});
