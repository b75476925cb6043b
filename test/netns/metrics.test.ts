/**
 * Three real daemons with metrics enabled, scraped by a real Prometheus that is configured only from the shell's
 * output. Every metric that the alert rules and the dashboard use must exist.
 */
import { existsSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import type { ConsoleLink, MetricsAccess } from '@systole/api';
import { expect, test } from 'vitest';
import { until } from '../lab/command.ts';
import { withConsoleUser } from '../lab/console-user.ts';
import { labPrograms } from '../lab/programs.ts';
import { skipIf } from '../support/needs.ts';
import { read, root } from '../support/repository.ts';
import { notHere, openCluster, type TestCluster } from './cluster.ts';

const prometheus = '/usr/bin/prometheus';
const reason = notHere ?? (existsSync(prometheus) ? undefined : `no ${prometheus}: apt install prometheus`);

const configuration = `
primitive www ocf:systole:dummy op monitor interval=10s
property fencing-enabled=false
`;
const nodes = ['n1', 'n2', 'n3'];

/** Enables metrics, and starts the process with the command that the shell prints. */
async function open({ lab }: TestCluster, node: string): Promise<MetricsAccess> {
  const access = JSON.parse(await lab.systole(node, 'metrics', 'enable', '--json')) as MetricsAccess;
  expect(access.isUp).toBe(false);
  const path = `${labPrograms()}:${process.env['PATH'] ?? ''}`;
  lab.machine(node).start(['sh', '-c', `exec ${access.start ?? ''}`], () => undefined, { ...process.env, PATH: path });
  return access;
}

interface Monitoring {
  readonly query: (expression: string) => Promise<readonly { readonly metric: object }[]>;
  readonly api: (path: string) => Promise<unknown>;
}

/**
 * Starts a Prometheus on the client machine with the configuration that `metrics enable` prints. It scrapes every
 * second.
 */
async function startPrometheus({ lab }: TestCluster): Promise<Monitoring> {
  const folder = join(lab.folder, 'prometheus');
  await mkdir(folder);
  const printed = (await lab.systole('n1', 'metrics', 'enable')).replaceAll('/etc/prometheus', folder);
  const [, paste = '', yaml = ''] = /as root:\n([^]*)\nThen add to \S+:\n([^]*)$/.exec(printed) ?? [];
  await lab.client.run('sh', '-c', paste);
  await lab.client.run('cp', join(root, 'packaging', 'monitoring', 'alerts.yaml'), join(folder, 'systole-alerts.yaml'));
  const file = await lab.file('prometheus/prometheus.yml', `global: { scrape_interval: 1s }\n${yaml}`);
  await lab.client.run('promtool', 'check', 'config', file);
  const said: string[] = [];
  lab.client.start(
    [prometheus, `--config.file=${file}`, `--storage.tsdb.path=${folder}/data`, '--web.listen-address=127.0.0.1:9090'],
    (line) => said.push(line),
  );
  const api = async (path: string): Promise<unknown> => {
    const answer = await lab.client.run('curl', '-sS', `http://127.0.0.1:9090/api/v1/${path}`);
    const { status, data, error } = JSON.parse(answer) as Readonly<Record<'status' | 'data' | 'error', unknown>>;
    if (status !== 'success') throw new Error(`${path}: ${String(error)}`);
    return data;
  };
  await until('Prometheus answers', () => api('status/runtimeinfo').then(Boolean, () => false));
  return {
    api,
    query: async (expression) =>
      ((await api(`query?query=${encodeURIComponent(expression)}`)) as { result: { metric: object }[] }).result,
  };
}

test(
  'Prometheus scrapes all nodes, and its rules detect a service that is down',
  { ...skipIf(reason), timeout: 300_000 },
  async () => {
    await using cluster = await openCluster(configuration, { prepare: withConsoleUser });
    const { lab } = cluster;
    const listening = (): Promise<string> => lab.machine('n1').run('ss', '-ltnH');
    expect(await listening()).toBe('');

    const refusal = async (listen: string): Promise<string> => {
      const { code, stderr } = await lab.trySystole('n1', ['metrics', 'enable', '--listen', listen]);
      return `${code} ${stderr}`;
    };
    expect(await refusal('80')).toMatch(/^1 .*port 80 is privileged/);
    expect(await refusal('10.77.0.2:5418')).toMatch(/^1 .*10\.77\.0\.2 is not an address of this machine/);
    expect(await refusal('n1:5418')).toMatch(/^1 .*--listen is "n1:5418"; it must be/);
    expect(await listening()).toBe('');

    const accesses = await Promise.all(nodes.map((node) => open(cluster, node)));
    expect(new Set(accesses.map(({ token }) => token)).size).toBe(1);
    const { api, query } = await startPrometheus(cluster);
    await until('all nodes are up', async () => (await query('up{job="systole"} == 1')).length === 3);

    const rules = (await api('rules')) as { readonly groups: readonly { readonly rules: readonly unknown[] }[] };
    expect(rules.groups[0]?.rules.length).toBeGreaterThan(5);
    const texts = ['alerts.yaml', 'grafana.json'].map((name) => read(`packaging/monitoring/${name}`));
    const named = new Set(texts.flatMap((text) => text.match(/\bsystole_\w+/g) ?? []));
    const there = new Set(Object.keys((await api('metadata')) as object));
    const isThere = (name: string): boolean => there.has(name) || there.has(name.replace(/_(?:sum|count|bucket)$/, ''));
    expect([...named].filter((name) => !isThere(name))).toEqual([]);
    const dashboard = JSON.parse(texts[1] ?? '') as { panels: { targets: { expr: string }[] }[] };
    for (const { expr } of dashboard.panels.flatMap(({ targets }) => targets))
      await query(expr.replaceAll('$cluster', 'lab'));

    const isDown =
      'max by (cluster, resource) (systole_resource_running) == 0 and max by (cluster, resource) (systole_resource_wanted) == 1';
    expect(await query(isDown)).toEqual([]);
    for (const node of nodes)
      await lab.systole('n1', '--force', 'configure', 'location', `not-${node}`, 'www', '-inf:', node);
    await until('Prometheus sees that www runs nowhere', async () => (await query(isDown)).length === 1);

    // The console has its own port, although the same process serves it.
    expect((await lab.trySystole('n1', ['console', 'link'])).stderr).toContain('the console is disabled on this node');
    const opened = JSON.parse(await lab.systole('n1', 'console', 'enable', '--json')) as ConsoleLink;
    expect(opened).toMatchObject({
      isUp: true,
      url: expect.stringMatching(/^https:\/\/10\.77\.0\.1:5417\/#in=/) as string,
    });
    expect(await lab.client.run('curl', '-sSk', opened.url)).toContain('<title>Systole</title>');
    await lab.systole('n1', 'console', 'disable');
    await lab.systole('n1', 'metrics', 'disable');
    await until('nothing listens any more', async () => (await listening()) === '');
  },
);
