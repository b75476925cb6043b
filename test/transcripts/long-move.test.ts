/** A move that interrupts a service for long is an outage, although nothing has failed. */
import { expect, test } from 'vitest';
import { ScriptedCluster } from '../support/scripted-cluster.ts';

/** The exit codes of the availability alerts: 7 for an outage, and 0 for its end. */
function alertsOf(slow: Readonly<Record<string, number>>, script: string): readonly (string | undefined)[] {
  const cluster = new ScriptedCluster({ size: 2 }).configure(`
    property fencing-enabled=false
    op_defaults timeout=100s
    alert log /bin/log to file
    primitive db ocf:test:Service
    location db-home db 50: n1`);
  cluster.conduct = ({ kind, action }) => (kind === 'agent' ? { durationMs: slow[action] ?? 10 } : undefined);
  cluster.configure(script, 2000 + Object.values(slow).reduce((sum, ms) => sum + ms));
  return cluster
    .callsOf('alert')
    .filter(({ values }) => values['CRM_alert_task'] === 'availability')
    .map(({ values }) => values['CRM_alert_rc']);
}

const move = 'location db-away db 100: n2';

test.for([
  ['a long move raises an alert, and resolves it', { stop: 25_000, start: 25_000 }, move, ['7', '0']],
  ['an ordinary move raises none', { stop: 20_000, start: 5000 }, move, []],
  ['a slow first start raises none', { start: 50_000 }, 'primitive new ocf:test:Service', []],
] as const)('%s', ([, slow, script, alerts]) => {
  expect(alertsOf(slow, script)).toEqual(alerts);
});
