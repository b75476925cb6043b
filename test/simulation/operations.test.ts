/** Operations whose client is gone, and simultaneous changes, while nodes fail. `OPERATION_SEEDS=N` runs more seeds. */
import { createNode } from '@systole/node';
import { type Fault, type MakeNode, planFor, run, shipped } from '@systole/simulator';
import { expect, test } from 'vitest';
import { plan } from './plan.ts';

const operations = ['restart', 'move', 'relocate'] as const;
const clash: Fault = { kind: 'operator', command: { type: 'clash' } };
const begin = (operation: (typeof operations)[number], resource: string, node: number): Fault => ({
  kind: 'operator',
  command: { type: 'begin', operation, resource, node },
});

test.for([0.02, 0.1, 0.4])('a restart and a move finish although the DC loses power %s s after they begin', (delay) => {
  const off: Fault = { kind: 'power', node: 1, forMs: 5000 };
  const { violation, transcript } = run(
    plan([
      [8, begin('restart', 'web0', 1)],
      [8 + delay, off],
      [25, begin('move', 'web0', 3)],
      [25 + delay, off],
    ]),
    shipped,
  );
  expect(violation).toBeUndefined();
  const text = transcript.lines(8000, 60_000).join('\n');
  expect(text).toMatch(/agent stop of web0[^]*resource restart web0 \(ended\)[^]*resource move web0 \(ended\)/);
});

test('of two clashing changes one is refused, and S48 notices if it is not', () => {
  const clashes = plan([6, 7, 8].map((at) => [at, clash]));
  expect(run(clashes, shipped).violation).toBeUndefined();
  const makeNode: MakeNode = (start) => {
    const node = createNode(start);
    const step = node.step.bind(node);
    node.step = (input, now) =>
      step(
        input.type === 'request' && input.request.type === 'change'
          ? { ...input, request: { ...input.request, isUnchecked: true } }
          : input,
        now,
      );
    return node;
  };
  expect(run(clashes, { ...shipped, makeNode }).violation).toMatchObject({ law: 'S48' });
});

const seeds = Array.from({ length: Number(process.env['OPERATION_SEEDS'] ?? 3) }, (_, index) => index + 1);

test.for(seeds)('the laws hold with operations and clashing changes just before each fault of seed %i', (seed) => {
  const given = planFor(seed);
  const { resources, nodes } = given.settings;
  const added = given.entries.flatMap(({ at }, index) => {
    const resource = resources[index % resources.length]?.id ?? '';
    const earlier = Math.max(0, at - ((index * 37) % 400));
    const operation = begin(operations[index % operations.length] ?? 'move', resource, 1 + (index % nodes));
    return [operation, clash].map((fault) => ({ at: earlier, fault }));
  });
  const entries = [...given.entries, ...added].toSorted((a, b) => a.at - b.at);
  expect(run({ ...given, entries }, shipped).violation).toBeUndefined();
});
