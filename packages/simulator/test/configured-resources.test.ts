/** How operator commands change the configured resources of a running cluster. */
import { type Configuration, emptyConfiguration } from '@systole/cib';
import { expect, test } from 'vitest';
import { configurationFor } from '../src/configuration/cluster-configuration.ts';
import { definitionOf, withCommand } from '../src/operators/configured-resources.ts';
import type { ResourceCommand } from '../src/plan/operator-command.ts';
import { planFor } from '../src/plan/plan-from-seed.ts';

const common = { stickiness: 0, migrationThreshold: 0 } as const;
const settings = {
  ...planFor(1).settings,
  resources: [
    { id: 'web0', kind: 'primitive', members: [], ...common },
    { id: 'web1', kind: 'primitive', members: [], ...common, prefers: 1, with: 'web0' },
    { id: 'group2', kind: 'group', members: ['group2-a', 'group2-b'], ...common },
    { id: 'clone3', kind: 'clone', members: [], ...common },
  ],
} as const;
const first = configurationFor(settings, emptyConfiguration);
const after = (...commands: readonly ResourceCommand[]): Configuration =>
  commands.reduce((configuration, command) => withCommand(configuration, command, settings), first);
const told = (configuration: Configuration, instance: string) =>
  definitionOf({ configuration } as Parameters<typeof definitionOf>[0], instance);

test('parameters and agents change in primitives, members of groups and clones', () => {
  for (const resource of ['web0', 'group2-b', 'clone3-p']) {
    const changed = after(
      { type: 'parameter', resource, name: 'address', value: 4 },
      { type: 'agentType', resource, agent: 'other:service' },
    );
    expect(told(changed, resource)).toEqual({
      instance: resource,
      agent: 'other:service',
      parameters: { address: `${resource}/4`, value: '0' },
    });
  }
});

test('deleting a resource removes its constraints, and re-creating it restores them', () => {
  const deleted = after({ type: 'delete', resource: 'web0' });
  expect(told(deleted, 'web0')).toBeUndefined();
  expect(deleted.constraints.map(({ id }) => id)).toEqual(['web1-prefers']);
  const again = after({ type: 'delete', resource: 'web0' }, { type: 'create', resource: 'web0', address: 7 });
  expect(told(again, 'web0')?.parameters.address).toBe('web0/7');
  expect(again.constraints).toHaveLength(first.constraints.length);
  expect(again.resources.map(({ id }) => id)).toEqual(first.resources.map(({ id }) => id));
});

test('deleting the last member of a group deletes the group', () => {
  const left = after({ type: 'delete', resource: 'group2-a' }, { type: 'delete', resource: 'group2-b' });
  expect(left.resources.some(({ id }) => id === 'group2')).toBe(false);
});

test('an import reverts earlier changes and omits one resource', () => {
  const imported = after(
    { type: 'parameter', resource: 'web1', name: 'address', value: 4 },
    { type: 'managed', resource: 'web1', isOn: false },
    { type: 'import', resource: 'web0' },
  );
  expect(imported.resources).toEqual(first.resources.slice(1));
});

test('managing an unmanaged resource restores its original configuration', () => {
  const [managed, unmanaged] = [true, false].map((isOn) => ({ type: 'managed', resource: 'web0', isOn }) as const);
  if (managed === undefined || unmanaged === undefined) throw new Error('two commands');
  expect(after(unmanaged)).not.toEqual(first);
  expect(after(unmanaged, managed)).toEqual(first);
});

test('a renamed resource keeps its settings, is found by its original name, and can be renamed back', () => {
  const [once, twice] = [after({ type: 'rename', resource: 'web0' }), { type: 'rename', resource: 'web0' } as const];
  expect(told(once, 'web0')).toBeUndefined();
  expect(told(once, 'web0-renamed')).toEqual({ ...told(first, 'web0'), instance: 'web0-renamed' });
  expect(once.constraints).toMatchObject([{}, { primary: 'web0-renamed' }, { first: 'web0-renamed' }]);
  expect(withCommand(once, twice, settings)).toEqual(first);
  expect(withCommand(once, { type: 'create', resource: 'web0' }, settings)).toEqual(once);
});
