/** Tests the packaged alert rules with `promtool` on synthetic series. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { tryRun } from '../../../test/lab/command.ts';
import { needs, skipIf } from '../../../test/support/needs.ts';
import { root } from '../../../test/support/repository.ts';

const { unmet } = needs('promtool');

/** Series with one value every 15 s, and the labels of the only alert that is expected after a given time. */
interface Case {
  readonly series: Readonly<Record<string, string>>;
  readonly after: string;
  readonly firing: string;
}

const shop = 'cluster="shop"';
const cases: Readonly<Record<string, Case>> = {
  'a resource that is wanted and runs nowhere, once, whoever leads': {
    series: {
      // n1 is the DC and then dies; n2 reports from then on.
      [`systole_resource_running{${shop},resource="www",instance="n1"}`]: '0x2 stale',
      [`systole_resource_wanted{${shop},resource="www",instance="n1"}`]: '1x2 stale',
      [`systole_resource_running{${shop},resource="www",instance="n2"}`]: '_x2 0x10',
      [`systole_resource_wanted{${shop},resource="www",instance="n2"}`]: '_x2 1x10',
      [`systole_resource_running{${shop},resource="old",instance="n2"}`]: '0x12',
      [`systole_resource_wanted{${shop},resource="old",instance="n2"}`]: '0x12',
    },
    after: '2m',
    firing: `alertname="SystoleResourceDown",${shop},resource="www",severity="critical"`,
  },
  'a service that runs without serving clients': {
    series: {
      [`systole_service_unavailable{${shop},resource="db",instance="n1"}`]: '1x12',
      [`systole_resource_running{${shop},resource="db",instance="n1"}`]: '3x12',
    },
    after: '2m',
    firing: `alertname="SystoleServiceUnavailable",${shop},resource="db",severity="critical"`,
  },
  'a cluster without quorum, and not one in which a part has it': {
    series: {
      [`systole_quorate{${shop},instance="n1"}`]: '0x12',
      [`systole_quorate{${shop},instance="n2"}`]: '0x12',
      'systole_quorate{cluster="bank",instance="b1"}': '0x12',
      'systole_quorate{cluster="bank",instance="b2"}': '1x12',
    },
    after: '1m',
    firing: `alertname="SystoleNoQuorum",${shop},severity="critical"`,
  },
  'a standby check that fails': {
    series: { [`systole_standby_check_failed{${shop},resource="www",node="n2",instance="n1"}`]: '1x20' },
    after: '3m',
    firing: `alertname="SystoleStandbyCheckFailed",${shop},node="n2",resource="www",severity="warning"`,
  },
  'a broken replica, and not one that is catching up': {
    series: {
      [`systole_replica_state{${shop},resource="db",node="n2",state="broken",instance="n1"}`]: '1x20',
      [`systole_replica_state{${shop},resource="db",node="n3",state="catching-up",instance="n1"}`]: '1x20',
    },
    after: '2m',
    firing: `alertname="SystoleReplicaBroken",${shop},node="n2",resource="db",severity="warning"`,
  },
  'the first fencing that fails': {
    series: {
      [`systole_fencing_total{${shop},instance="n1",outcome="failed"}`]: '0x4 1x8',
      [`systole_fencing_total{${shop},instance="n1",outcome="ok"}`]: '0x4 1x8',
    },
    after: '2m',
    firing: `alertname="SystoleFencingFailed",${shop},instance="n1",outcome="failed",severity="critical"`,
  },
  'a node that does not answer, and no other job': {
    series: { 'up{job="systole",instance="n1"}': '0x12', 'up{job="web",instance="w1"}': '0x12' },
    after: '2m',
    firing: 'alertname="SystoleNodeSilent",job="systole",instance="n1",severity="warning"',
  },
};

test.for(Object.entries(cases))('an alert fires for %s', skipIf(unmet), async ([, { series, after, firing }]) => {
  const directory = mkdtempSync(join(tmpdir(), 'systole-alerts-'));
  const fixture = {
    rule_files: [join(root, 'packaging', 'monitoring', 'alerts.yaml')],
    evaluation_interval: '15s',
    tests: [
      {
        interval: '15s',
        input_series: Object.entries(series).map(([name, values]) => ({ series: name, values })),
        promql_expr_test: [
          {
            expr: 'ALERTS{alertstate="firing"}',
            eval_time: after,
            exp_samples: [{ labels: `ALERTS{alertstate="firing",${firing}}`, value: 1 }],
          },
        ],
      },
    ],
  };
  writeFileSync(join(directory, 'trial.yaml'), JSON.stringify(fixture));
  try {
    const { stdout, stderr } = await tryRun(['promtool', 'test', 'rules', join(directory, 'trial.yaml')]);
    expect(`${stdout}${stderr}`).toContain('SUCCESS');
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
});
