/** The decisions of `ocf:systole:compose`. */
import { execFileSync, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import process from 'node:process';
import { expect, test } from 'vitest';

const agent = join(import.meta.dirname, '../agents/compose');
const awk = (script: string, input: string, variables: readonly string[], record = ''): readonly string[] =>
  execFileSync('awk', [...variables.flatMap((one) => ['-v', one]), '-f', join(agent, script)], {
    input,
    env: { PATH: process.env['PATH'], RECORD: record },
    encoding: 'utf8',
  })
    .trimEnd()
    .split('\n');

/** A container is `ID STATE STATUS SERVICE [HEALTH [DIRECTORY]]`. The service `web` must never exit, and the time is 100. */
function judge(record: readonly string[], ...containers: readonly string[]) {
  const rows = containers.map((text) => {
    const [id, state, status, service, health = '-', directory = '/r1'] = text.split(' ');
    return `${id} ${state} ${status} no ${service} ${health} - shop ${directory}\n`;
  });
  const [verdict, culprits, ...after] = awk('judge.awk', rows.join(''), ['lasting=web', 'now=100'], record.join('\n'));
  return { verdict, culprits, after };
}

const own = 'project shop /r1';
const web = 'a running 0 web';
const starting = ['retry job', 'starting 150 95'];

test.for([
  ['a finished job', [], [web, 'b exited 0 job'], 'ok'],
  ['a failed job', [], [web, 'b exited 3 job'], 'failed service job exited with status 3'],
  ['a server that has exited', [], ['a exited 0 web'], 'failed service web is not running'],
  ['a removed replica', ['replicas web 2'], [web], 'failed service web has 1 of its 2 containers running'],
  ['a removed service', ['replicas job 1'], [web], 'failed service job has 0 of its 1 containers running'],
  ['a replaced container', ['replicas web 1'], ['z running 0 web'], 'ok'],
  ['an inactive profile', ['ignored b'], [web, 'b exited 137 debug'], 'ok'],
  ['a stopped container of another release', [], [web, 'b exited 137 web - /r2'], 'ok'],
  [
    'a check that has stopped passing',
    ['healthy a'],
    [`${web} unhealthy`],
    'degraded service web has become unhealthy',
  ],
  ['a check that has never passed', [], [`${web} unhealthy`], 'degraded'],
  ['a crash during the start', starting, [web, 'b exited 1 job'], 'starting'],
  ['a crash during the start, without a restart policy', starting, [web, 'b exited 1 other'], 'failed'],
  ['a kill during the start', starting, [web, 'b exited 137 job'], 'failed'],
  ['a crash after the start', ['retry job', 'starting 99 95'], [web, 'b exited 1 job'], 'failed'],
] as const)('the verdict on %s', ([, record, containers, verdict]) => {
  expect(judge([own, ...record], ...containers).verdict).toMatch(new RegExp(`^${verdict}`));
});

test('an unhealthy container fails its project only on request, and only if its check has passed before', () => {
  const row = 'a running 0 no web unhealthy - shop /r1\n';
  const verdict = (record: string) => awk('judge.awk', row, ['on_unhealthy=fail'], record)[0];
  expect(verdict(`${own}\nhealthy a`)).toBe('failed service web has become unhealthy');
  expect(verdict(own)).toMatch(/^degraded/);
});

test('the first judgement records what runs, and a later one forgets a job that has finished', () => {
  const first = judge(['root /r1'], `${web} healthy`, 'b running 0 job', 'c exited 137 web - /r0').after;
  expect(first).toEqual(['root /r1', own, 'healthy a', 'replicas job 1', 'replicas web 1']);
  expect(judge(first, web, 'b exited 0 job').after).toEqual(first.filter((line) => line !== 'replicas job 1'));
});

test('a crash extends the start, which ends when the project is stable', () => {
  const record = [own, 'retry web', 'starting 150 80'];
  expect(judge(record, 'a exited 1 web')).toMatchObject({
    culprits: 'a',
    after: [own, 'retry web', 'starting 150 100'],
  });
  expect(judge(record, web).after).toEqual([own, 'retry web']);
});

test.for([
  ['/srv/shop/releases/blue', '/srv/shop/releases/green', true],
  ['/srv/shop/r9', '/srv/shop/r10', true],
  ['/opt/shop-1.2.3', '/opt/shop-1.10', true],
  ['/opt/shop-3f2a9bc', '/opt/shop-aa01d2e', true],
  ['/opt/shop-1', '/opt/blog-1', false],
  ['/srv/shop/r1', '/srv/shop/database', false],
  ['/srv/shop/r1', '/srv/blog/r2', false],
] as const)('%s and %s are releases of one application: %s', ([release, candidate, expected]) => {
  const call = ['-c', '. "$0"; is_other_release "$@"', join(agent, 'containers.sh'), release, candidate];
  expect(spawnSync('sh', call).status).toBe(expected ? 0 : 1);
});

test.for([
  ['Compose 1', '    - /srv/my data:/a:rw\n    - /etc:/b:ro\n    - store:/c:rw\n    - nas:/d:rw\n    - /anonymous\n'],
  [
    'later versions',
    ['/srv/my data', '/etc\n        read_only: true', 'store', 'nas']
      .map((source) => `      - type: bind\n        source: ${source}\n        target: /a\n`)
      .join(''),
  ],
])('the local, writable mounts are found in the output of %s', ([, mounts]) => {
  const file = `services:\n  web:\n    volumes:\n${mounts}    ports:\n    - 80:80/tcp
volumes:\n  nas:\n    driver_opts:\n      type: nfs\n  store: {}\n`;
  expect(awk('volumes.awk', file, ['project=shop']).toSorted()).toEqual(['/srv/my data', 'shop_store']);
});

test.for([
  ['Compose 1', "    - /srv/a very\n      long path/$$x:/a:rw\n    - '/srv/it''s\n      here:/b:rw'\n"],
  [
    'later versions',
    ['/srv/a very\n          long path/$$x', "'/srv/it''s\n          here'"]
      .map((source) => `      - type: bind\n        source: ${source}\n        target: /a\n`)
      .join(''),
  ],
])('a path that %s folds or escapes is restored', ([, mounts]) => {
  const found = awk('volumes.awk', `services:\n  web:\n    volumes:\n${mounts}`, []);
  expect(found.toSorted()).toEqual(['/srv/a very long path/$x', "/srv/it's here"]);
});

test("the containers' real mounts include anonymous volumes, but no files and no remote volumes", () => {
  const random = 'a'.repeat(64);
  const mounts = [
    `volume ${random} /v/a /data`,
    'volume store /v/store /b',
    'volume nas /v/nas /c',
    'bind - / /d',
    'bind - /dev/null /e',
  ];
  const script = `. "$0"
engine=fake containers='c1 running'
fake() { case "$*" in inspect*) echo "$MOUNTS" ;; *nas) echo local 3 ;; *) echo local 0 ;; esac; }
mounted_volumes`;
  const env = { PATH: process.env['PATH'], MOUNTS: mounts.join('\n').replaceAll(' ', '\t') };
  expect(execFileSync('sh', ['-c', script, join(agent, 'containers.sh')], { env, encoding: 'utf8' })).toBe(
    'anonymous-volume /v/a\t/data\nvolume /v/store\nvolume /\n',
  );
});

test("a container's health and start time are read from its state, whatever its check has printed", () => {
  const state = {
    Health: { Log: [{ Output: '"Status":"healthy"' }], Status: 'unhealthy' },
    StartedAt: 'then',
    Status: 'running',
  };
  const script = 'line=$1; fake() { printf "%s\\n" "$line"; }; engine=fake; . "$0"; describe a';
  const inspected = `a running 0 no web False shop /srv/my shop\t${JSON.stringify(state)}`;
  expect(execFileSync('sh', ['-c', script, join(agent, 'containers.sh'), inspected], { encoding: 'utf8' })).toBe(
    'a running 0 no web unhealthy then shop /srv/my shop\n',
  );
});
