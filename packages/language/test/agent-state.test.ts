import type { Configuration } from '@systole/cib';
import { describe, expect, test } from 'vitest';
import { configured } from '../../diagnostics/test/support.ts';
import {
  overridesAgentState,
  overridesIn,
  replacementOf,
  rolledBack,
  withAgentMarks,
  withAgentState,
  withoutAgentState,
} from '../src/draft/agent-state.ts';
import { fromConfiguration, type Item } from '../src/model/items.ts';
import { printItems } from '../src/print/print.ts';

const database = 'primitive db ocf:heartbeat:Stateful\nclone db-clone db meta promotable=true';
const cluster = (...lines: readonly string[]): Configuration => configured([database, ...lines].join('\n'));
const itemsOf = (...lines: readonly string[]): readonly Item[] => fromConfiguration(cluster(...lines));
const print = (items: readonly Item[]): string => printItems(items, items).replaceAll(/\s*\\\n\s*/gu, ' ');
const textOf = (configuration: Configuration): string => print(fromConfiguration(configuration));

const ban = 'location stale db-clone -inf: n2';
const empty = cluster('node n1');
/** An agent has written a constraint, a property and a node attribute. */
const written = withAgentMarks(empty, cluster('node n1 attributes position=2', 'property primary=n1', ban), true);

describe("a change through Pacemaker's tools", () => {
  const remainderOf = (isAgent: boolean): string => {
    const before = cluster('node n1 attributes rack=1', 'location home db-clone 10: n1');
    const after = cluster(
      'node n1 attributes rack=1 position=2 standby=on maintenance=on db-data-status=LATEST',
      'property primary=n1 no-quorum-policy=stop',
      'location home db-clone 10: n1',
      ban,
    );
    return print(withoutAgentState(fromConfiguration(withAgentMarks(before, after, isAgent))));
  };

  test('by an agent counts as its state, except for cluster options, standby and maintenance', () => {
    const remainder = remainderOf(true);
    for (const kept of [
      'rack=1',
      'standby=on',
      'maintenance=on',
      'no-quorum-policy=stop',
      'location home',
      'db-clone db',
    ])
      expect(remainder).toContain(kept);
    expect(remainder).not.toMatch(/position|data-status|primary=|stale|agent-state/u);
  });

  test('by anyone else counts only for custom properties and well-known names', () => {
    expect(remainderOf(false)).toMatch(/position=2[^]*location stale/u);
    expect(remainderOf(false)).not.toMatch(/data-status|primary=/u);
  });

  test.for([
    ['db-data-status=LATEST', false],
    ['hana_db_site_a=1 db-data-status=LATEST', true],
    ['rack=1', true],
  ] as const)('that sets %s may come from a hook: %s', ([pairs, isHook]) => {
    expect(overridesAgentState(empty, cluster(`node n1 attributes ${pairs}`))).toBe(!isHook);
  });

  test("that overwrites an agent's value is the operator's", () => {
    const after = withAgentMarks(empty, cluster('node n1 attributes position=3', 'property primary=n1', ban), true);
    expect(overridesAgentState(written, after)).toBe(true);
  });
});

describe('a replacement of the configuration', () => {
  test('keeps the state that it omits, and reports that', () => {
    const { items, kept, ignored } = withAgentState(fromConfiguration(written), fromConfiguration(empty));
    expect(print(items)).toBe(textOf(written));
    expect([kept.toSorted(), ignored]).toEqual([['constraint stale', 'property primary'], []]);
  });

  test('reports nothing if it has the current state', () => {
    const items = fromConfiguration(written);
    expect(withAgentState(items, items)).toEqual({ items, kept: [], ignored: [] });
  });

  test('does not bring back old values or a constraint that the agent has removed', () => {
    const live = withAgentMarks(empty, cluster('node n1 attributes position=3', 'property primary=n2'), true);
    const { configuration, ignored } = replacementOf(live, written);
    expect(textOf(configuration)).toBe(textOf(live));
    expect(ignored.toSorted()).toEqual(['constraint stale', 'node n1: position=2', 'property primary=n1']);
  });

  test("does not change an agent's constraint, but changes an operator's", () => {
    const wanted = cluster('node n1', 'location stale db-clone -inf: n1');
    expect(textOf(replacementOf(written, wanted).configuration)).toContain(ban);
    expect(textOf(replacementOf(cluster('node n1', ban), wanted).configuration)).toBe(textOf(wanted));
    expect(textOf(replacementOf(cluster('node n1', ban), empty).configuration)).toBe(textOf(empty));
  });

  test('drops the constraint with its resource, and keeps it if only the clone is renamed', () => {
    expect(textOf(replacementOf(written, configured('primitive web systemd:web')).configuration)).not.toContain(
      'stale',
    );
    const other = 'primitive web systemd:web\nclone web-clone web\n';
    const renamed = configured(other + database.replace('db-clone', 'pair'));
    expect(textOf(replacementOf(written, renamed).configuration)).toContain('location stale pair -inf: n2');
  });

  test('keeps the constraint with its DRBD resource if the primitive is renamed too', () => {
    const drbd = (id: string, data: string): string =>
      `primitive ${id} ocf:linbit:drbd params drbd_resource=${data}\nclone ${id}-clone ${id} meta promotable=true\n`;
    const live = withAgentMarks(configured(drbd('db', 'r0')), configured(drbd('db', 'r0') + ban), true);
    const { configuration } = replacementOf(live, configured(drbd('other', 'r1') + drbd('disk', 'r0')));
    expect(textOf(configuration)).toContain('location stale disk-clone -inf: n2');
  });

  test.for(['node n1', 'primitive web systemd:web'])('brings the state of new resources to "%s"', (live) => {
    expect(textOf(replacementOf(configured(live), written).configuration)).toContain(ban);
  });

  test.for([
    [false, /position=2[^]*primary=n2/u],
    [true, /position=9[^]*primary=n2/u],
  ] as const)(
    'sets a custom property that the operator wrote, and a node attribute only in an update: %s',
    ([isUpdate, expected]) => {
      const file = itemsOf('node n1 attributes position=9', 'property primary=n2');
      expect(print(withAgentState(fromConfiguration(written), file, overridesIn(file, isUpdate)).items)).toMatch(
        expected,
      );
    },
  );

  test('overrides only the value of the node that the file names, and no well-known property', () => {
    const file = itemsOf('node n1 attributes position=9', 'node n2', 'property db_REPL_INFO=old');
    const overridden = (name: string, isUpdate: boolean): readonly string[] =>
      file
        .filter((item) => overridesIn(file, isUpdate)(item, name))
        .map((item) => print([item]).split(' ', 2).join(' '));
    expect(overridden('position', true)).toEqual(['node n1']);
    expect(overridden('db_REPL_INFO', false)).toEqual([]);
  });
});

describe('a rollback', () => {
  const earlier = cluster('node n1 attributes position=1', 'property primary=n2');

  test('restores everything if no agent can have written since', () => {
    expect(textOf(rolledBack(written, earlier, [{ type: 'other' }]))).toBe(textOf(earlier));
  });

  test('keeps the value that crm_attribute has written, and reverts the others', () => {
    expect(
      textOf(
        rolledBack(
          written,
          earlier,
          ['other', 'position'].map((name) => ({ type: 'attribute', name })),
        ),
      ),
    ).toMatch(/position=2[^]*primary=n2/u);
  });

  test('keeps all state after cibadmin, which may have written any of it', () => {
    expect(textOf(rolledBack(written, earlier, [{ type: 'cibadmin', action: 'create' }]))).toBe(textOf(written));
  });
});
