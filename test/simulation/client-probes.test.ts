/** Services that pass their checks while clients cannot connect. The hot standby's address starts on n2, and prefers it. */
import { clientProbePlan, type Fault, type FaultPlan, probedResources, run, shipped } from '@systole/simulator';
import { expect, test } from 'vitest';
import { plan } from './plan.ts';

const FAULT_S = 20;
const pair = { nodes: 2, quorum: 'twoNode', fencing: false } as const;

test.for([1])('client probes keep every law in seed %i', (seed) => {
  const { violation, transcript } = run(clientProbePlan(seed), shipped);
  expect(violation, transcript.lines((violation?.at ?? Infinity) - 8000).join('\n')).toBeUndefined();
});

const port = (fault: Extract<Fault, { kind: 'port' }>['fault'], ...nodes: readonly number[]): readonly Fault[] =>
  nodes.map((node) => ({ kind: 'port', node, fault, forMs: 40_000 }));

/** The seconds from the fault to each start of the hot standby's address, while the fault lasts. */
function moves(faults: readonly Fault[], settings: Partial<FaultPlan['settings']>): readonly number[] {
  const resources = probedResources.map((one) => (one.follows ? { ...one, prefers: 2, stickiness: 0 } : one));
  const timed = faults.map((fault) => [FAULT_S, fault] as const);
  const faulty = { ...plan(timed, { selfHealing: true, loadMs: 0, resources, ...settings }), faultsMs: 60_000 };
  const { violation, transcript } = run(faulty, shipped);
  expect(violation, transcript.lines((violation?.at ?? Infinity) - 8000).join('\n')).toBeUndefined();
  return transcript
    .lines(FAULT_S * 1000, Number.MAX_SAFE_INTEGER)
    .filter((line) => parseFloat(line) < 60 && / address: starting → started/u.test(line))
    .map((line) => parseFloat(line) - FAULT_S);
}

test.for([
  ['closed', 'a pair', pair],
  ['closedAtAddress', 'a pair', pair],
  ['unbound', 'three nodes', {}],
] as const)('if the port is %s on the holder of %s, the address moves once', ([fault, , settings]) => {
  expect(moves(port(fault, 2), settings)).toEqual([expect.toSatisfy((seconds: number) => seconds < 17)]);
});

test.for([
  ['the observer of a pair cannot connect', port('blocksOutgoing', 1), pair],
  ['the port is closed on both nodes of a pair', port('closed', 1, 2), pair],
] as const)('the address stays if %s', ([, faults, settings]) => {
  expect(moves(faults, settings)).toEqual([]);
});

test('the address does not keep moving if it is filtered on every node', () => {
  expect(moves(port('closedAtAddress', 1, 2), pair)).toHaveLength(1);
});

test('a standby that cannot be reached still gets the address as a last resort', () => {
  const { violation, transcript } = run(
    {
      ...plan(
        [
          ...port('closed', 1).map((fault) => [FAULT_S, fault] as const),
          [
            40,
            {
              kind: 'agent',
              fault: { kind: 'fails', resource: 'standby-p', operation: 'health-check', machine: 2 },
              forMs: 30_000,
            },
          ],
        ],
        {
          ...pair,
          selfHealing: true,
          loadMs: 0,
          resources: probedResources.map((one) => (one.follows ? { ...one, prefers: 2 } : one)),
        },
      ),
      faultsMs: 60_000,
    },
    shipped,
  );
  expect(violation).toBeUndefined();
  expect(transcript.lines(40_000, 60_000).join('\n')).toMatch(/n1 .* address: starting → started/u);
});
