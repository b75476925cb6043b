import { describe, expect, test } from 'vitest';
import { type Cib, exportCib, importCib, type NodeState, type OperationRecord } from '../src/index.ts';

function imported(xml: string): Cib {
  const result = importCib(xml);
  if (!result.ok) throw new Error(result.error.message);
  return result.value.cib;
}

const withStatus = (...nodes: readonly string[]): Cib =>
  imported(`<cib><configuration/><status>${nodes.join('')}</status></cib>`);

const member = (name: string, resource: string, ...records: readonly string[]): string =>
  `<node_state id="${name}" uname="${name}" in_ccm="true"><lrm><lrm_resources>
    <lrm_resource id="${resource}">${records.join('')}</lrm_resource>
  </lrm_resources></lrm></node_state>`;

const record = (operation: string, attributes = '', callId = 5): string =>
  `<lrm_rsc_op id="${operation}" operation="${operation}" call-id="${callId}" rc-code="0" op-status="0" ${attributes}/>`;

describe('a remote node without a recorded membership', () => {
  const fromPacemaker = '<node_state id="far" uname="far" remote_node="true" crm-debug-origin="do_update_resource"/>';
  const membership = (...nodes: readonly string[]): NodeState['inCluster'] =>
    withStatus(...nodes).status.nodes[0]?.inCluster;

  test("in Pacemaker's status is connected if its connection is running", () => {
    expect(membership(fromPacemaker, member('n1', 'far', record('start')))).toBe('true');
    expect(membership(fromPacemaker, member('n1', 'far', record('stop', '', 6), record('start')))).toBe('false');
    expect(membership(fromPacemaker)).toBe('false');
  });

  test("in Systole's status has never been seen", () => {
    expect(membership('<node_state id="far" uname="far" remote_node="true"/>')).toBeUndefined();
  });
});

describe('a migration', () => {
  const at = (seconds: number, transition: number, dc = 'a'): string =>
    `last-rc-change="${seconds}" transition-key="1:${transition}:0:${dc}"`;
  const migrated = (...onTarget: readonly string[]): Cib =>
    withStatus(
      member('n1', 'vm', record('migrate_to', `migrate_source="n1" migrate_target="n2" ${at(100, 7)}`)),
      member('n2', 'vm', ...onTarget),
    );
  const departureIn = ({ status }: Cib): OperationRecord | undefined => status.nodes[0]?.history[0]?.operations[0];

  test.each([
    ['nothing', [], undefined],
    ['an earlier stop', [record('stop', at(90, 6))], undefined],
    ['an earlier stop, by a clock that is ahead', [record('stop', at(500, 6))], undefined],
    ['a stop that is still in progress', [record('stop', at(110, 8), -1)], undefined],
    ['the arrival', [record('migrate_from', at(100, 7))], true],
    ['a later stop, by a clock that is behind', [record('stop', at(50, 8))], true],
    ['a later stop that another DC requested', [record('stop', at(110, 1, 'b'))], true],
  ])('is closed only by a newer result from its target: %s', (_, onTarget, isClosed) => {
    const cib = migrated(...onTarget);
    expect(departureIn(cib)?.isClosed).toBe(isClosed);
    expect(exportCib(cib)).not.toContain('systole-closed');
  });

  test.each([
    ['open', 110, {}],
    ['closed', 90, { isClosed: true }],
  ] as const)('stays %s in an export, even if the clocks suggest otherwise', (_, seconds, state) => {
    const { status, ...rest } = migrated(record('stop', at(seconds, 1, 'b')));
    const withState = ({ isClosed: _inferred, ...one }: OperationRecord): OperationRecord =>
      one.operation === 'migrate_to' ? { ...one, ...state } : one;
    const nodes = status.nodes.map((node) => ({
      ...node,
      history: node.history.map((entry) => ({ ...entry, operations: entry.operations.map(withState) })),
    }));
    const cib = { ...rest, status: { ...status, nodes } };
    expect(imported(exportCib(cib)).status).toEqual(cib.status);
  });
});
