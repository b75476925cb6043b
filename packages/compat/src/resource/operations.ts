/** `crm_resource --list-operations` and `--list-all-operations`. Agents check whether a line ends in `pending`. */
import type { OperationRecord } from '@systole/cib';
import { type CommandOutput, success } from '../call/command-context.ts';
import { calendarDate } from '../call/dates.ts';
import { element, listed } from '../call/result-xml.ts';
import { monitorFacts, printedId } from '../monitor/facts.ts';
import { statusLabel } from '../monitor/labels.ts';
import { resourceLine } from '../monitor/text-resources.ts';
import { findForAgent, type ResourceCall } from './call.ts';

/** A pending operation has no call id yet, and is the newest. */
const byCall = (a: OperationRecord, b: OperationRecord): number =>
  Number(a.callId < 0) - Number(b.callId < 0) || a.callId - b.callId;

/** The operations since the resource was last started on a node; none if it was stopped since. */
function sinceStart(records: readonly OperationRecord[]): readonly OperationRecord[] {
  const stop = records.findLastIndex(({ operation, exitCode }) => operation === 'stop' && exitCode === 0);
  const starts = [
    records.findLastIndex(({ operation }) => operation === 'start' || operation === 'migrate_from'),
    records.findLastIndex(({ operation }) => operation === 'promote' || operation === 'demote'),
    records.findIndex(
      ({ operation, exitCode }, index) => index > stop && operation === 'monitor' && (exitCode === 0 || exitCode === 8),
    ),
  ];
  const start = starts.find((index) => index !== -1) ?? -1;
  return start < stop ? [] : records.slice(Math.max(start, 0));
}

export function listOperations({ command, context, name, node }: ResourceCall): CommandOutput {
  const facts = monitorFacts(context);
  const { state } = facts;
  const rows = context.cib.status.nodes.flatMap(({ id, name: host = id, history }) => {
    const known = state.nodeByName.get(host);
    // Without fencing, the history of an offline node is not trusted.
    if ((node !== undefined && host !== node.name) || (known?.isOnline !== true && !state.options.isFencingEnabled))
      return [];
    return history
      .filter((one) => name === '' || one.id === name)
      .flatMap((one) => {
        const records = one.operations.toSorted(byCall);
        return (command === 'allOperations' ? records : sinceStart(records)).map((record) => ({
          host,
          id: one.id,
          record,
        }));
      });
  });
  const described = rows.map(({ host, id, record }) => {
    const found = findForAgent(state, id);
    const resource = found?.kind === 'primitive' ? found : undefined;
    const { key = record.id, callId, exitCode, lastChange, execMs = 0 } = record;
    const status = statusLabel(record.status);
    const time = lastChange === undefined ? undefined : calendarDate(lastChange, context.timeZone);
    const head =
      resource === undefined
        ? `Unknown resource ${id}`
        : resourceLine(facts, resource, printedId(resource), resource.activeNodes[0], true);
    const timing = time === undefined ? '' : `, last-rc-change='${time}', exec=${execMs}ms`;
    return {
      text: `${head}: ${key} (node=${host}, call=${callId}, rc=${exitCode}${timing}): ${status}`,
      xml: element('operation', {
        op: key,
        node: host,
        call: String(callId),
        rc: String(exitCode),
        status,
        rsc: resource && printedId(resource),
        agent: resource && `${resource.agent.class}:${resource.agent.provider ?? ''}:${resource.agent.type}`,
        'last-rc-change': time,
        'exec-time': time && String(execMs),
      }),
    };
  });
  const elements = described.map(({ xml }) => xml);
  return { ...success(...described.map(({ text }) => text)), xml: listed('operations', elements) };
}
