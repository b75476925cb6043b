/** Services that pass their checks while clients cannot connect. The hot standby's address starts on n2, and prefers it. */
import { clientProbePlan, type Fault, type FaultPlan, probedResources, run, shipped } from '@systole/simulator';
import { expect, test } from 'vitest';
import { plan } from './plan.ts';

/** After the first minute, in which the probes confirm a failure only after a pause. */
const FAULT_S = 80;
const END_S = FAULT_S + 40;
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
  const faulty = { ...plan(timed, { selfHealing: true, loadMs: 0, resources, ...settings }), faultsMs: END_S * 1000 };
  const { violation, transcript } = run(faulty, shipped);
  expect(violation, transcript.lines((violation?.at ?? Infinity) - 8000).join('\n')).toBeUndefined();
  return transcript
    .lines(FAULT_S * 1000, Number.MAX_SAFE_INTEGER)
    .filter((line) => parseFloat(line) < END_S && / address: starting → started/u.test(line))
    .map((line) => parseFloat(line) - FAULT_S);
}

test.for([
  ['closed', 'a pair', pair],
  ['closedAtAddress', 'a pair', pair],
  ['unbound', 'three nodes', {}],
] as const)('if the port is %s on the holder of %s, the address moves once', ([fault, , settings]) => {
  expect(moves(port(fault, 2), settings)).toEqual([expect.toSatisfy((seconds: number) => seconds < 22)]);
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
            FAULT_S + 20,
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
      faultsMs: END_S * 1000,
    },
    shipped,
  );
  expect(violation).toBeUndefined();
  expect(transcript.lines((FAULT_S + 20) * 1000, END_S * 1000).join('\n')).toMatch(
    /n1 .* address: starting → started/u,
  );
});

/** The lines about the hot standby in a pair with these faults, which last for the whole run. */
function history(faults: readonly (readonly [number, Fault])[], seconds: number): readonly string[] {
  const resources = probedResources.map((one) => (one.follows ? { ...one, prefers: 2, stickiness: 0 } : one));
  const timed = faults.map(([at, one]) => [at, one.kind === 'port' ? { ...one, forMs: seconds * 1000 } : one] as const);
  const faulty = { ...plan(timed, { ...pair, selfHealing: true, loadMs: 0, resources }), faultsMs: seconds * 1000 };
  const { violation, transcript } = run(faulty, shipped);
  expect(violation, transcript.lines((violation?.at ?? Infinity) - 8000).join('\n')).toBeUndefined();
  return transcript.lines(0, Number.MAX_SAFE_INTEGER).filter((line) => parseFloat(line) < seconds);
}

const at = (seconds: number, faults: readonly Fault[]) => faults.map((fault) => [seconds, fault] as const);

const holders = (lines: readonly string[]): readonly string[] =>
  lines.flatMap((line) => / (n\d) .* address: starting → started/u.exec(line)?.[1] ?? []);

test('the address avoids a node that has never answered, and leaves it again after a failover', () => {
  const lines = history([...at(0, port('closed', 2)), [50, { kind: 'power', node: 1, forMs: 20_000 }]], 130);
  expect(holders(lines).slice(-3)).toEqual(['n1', 'n2', 'n1']);
});

test.for([
  ['rateLimited', 30],
  ['tightlyLimited', 0],
  ['boundToAddress', FAULT_S],
] as const)('nothing is unreachable if the port is %s', ([fault, seconds]) => {
  const lines = history(at(seconds, port(fault, 1, 2)), 200);
  expect(lines.filter((line) => /is unreachable on|clients cannot connect/u.test(line))).toEqual([]);
  expect(holders(lines).at(-1)).toBe('n2');
});
