/** `ocf:systole:compose` with Podman and Docker. The service fault table runs it in a cluster. */
import { join } from 'node:path';
import process from 'node:process';
import { expect, test } from 'vitest';
import { openInstalledMachines, runAsRoot } from '../lab/installed-machines.ts';
import { Machine } from '../lab/namespaces.ts';
import { packImage, Podman } from '../lab/podman.ts';
import { buildDebianPackage } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { root } from '../support/repository.ts';
import { notHere } from './cluster.ts';

const service = (name: string, command: string, more = ''): string =>
  `  ${name}:\n    image: localhost/shop\n    command: [sh, -c, '${command}']\n${more}`;

const lasting = (name: string): string => `trap "exit 0" TERM; until [ -e /${name}-done ]; do sleep 0.2; done`;

const project = `services:\n${service('web', lasting('web'), '    restart: unless-stopped\n')}${service('worker', lasting('worker'))}${service('migration', 'true')}`;

const skipped = skipIf(notHere, needs('podman', 'podman-compose', 'runc', '/bin/busybox').unmet);

test(
  'a Compose project is judged by its containers, and stops even if its file is broken',
  { ...skipped, timeout: 400_000 },
  async () => {
    await using podman = await Podman.with({ shop: {} });
    const machine = new Machine('n1', podman.prepare);
    await machine.boot();
    const sh = (script: string): Promise<string> =>
      machine.run('sh', '-ec', `mkdir -p /run/shop; cd /run/shop; ${script}`);
    const act = async (action: string, intervalMs = 0, timeoutMs = 100_000): Promise<string> => {
      const { code, stderr } = await machine.tryRun([join(root, 'packages/ra/agents/compose/compose'), action], {
        environment: {
          PATH: '/usr/sbin:/usr/bin:/sbin:/bin',
          OCF_RESKEY_directory: '/run/shop',
          OCF_RESKEY_engine: 'podman',
          OCF_RESKEY_CRM_meta_interval: String(intervalMs),
          OCF_RESKEY_CRM_meta_timeout: String(timeoutMs),
        },
        timeoutMs: 100_000,
      });
      return `${code} ${[...stderr.matchAll(/ocf-exit-reason:(.*)/gu)].at(-1)?.[1] ?? ''}`.trim();
    };
    try {
      await sh(`cat >compose.yaml <<'END'\n${project}END`);
      expect([await act('monitor'), await act('start'), await act('monitor', 5000)]).toEqual(['7', '0', '0']);
      // The health check finds a project's processes by these IDs.
      const listed = await sh('sort /run/resource-agents/compose-default.active');
      expect(listed).toBe(await sh('podman ps --quiet --no-trunc | sort'));
      await sh('podman stop shop_web_1');
      expect(await act('monitor', 5000)).toBe('1 service web is not running');
      expect([await act('stop'), await act('start')]).toEqual(['0', '0']);
      await sh('podman kill shop_worker_1; podman wait shop_worker_1');
      expect(await act('monitor', 5000)).toBe('1 service worker exited with status 137');

      await sh('echo typo >>compose.yaml');
      expect([await act('stop'), await sh('podman ps --quiet'), await act('monitor')]).toEqual(['0', '', '7']);
      expect(await act('start')).toBe('1 Compose could not start the project in /run/shop');
      expect(await act('stop')).toBe('0');
      await sh('podman start shop_web_1');
      expect(await act('monitor')).toMatch(/^0 started outside the cluster/u);
      expect([await act('kill'), (await sh('podman wait shop_web_1')).trim()]).toEqual(['0', '137']);

      // A chosen stop timeout replaces the engine's grace period of 10 s.
      const slow = service('ledger', 'trap "sleep 13; exit 0" TERM; while sleep 0.2; do :; done');
      await sh(`podman rm --all --force; cat >compose.yaml <<'END'\nservices:\n${slow}END`);
      expect([await act('start'), await act('stop', 0, 60_000)]).toEqual(['0', '0']);
      expect((await sh('podman wait shop_ledger_1')).trim()).toBe('0');
    } finally {
      await machine.powerOff();
    }
  },
);

/** Set `COMPOSE_PLUGIN` to the program of Compose 2 or later to test that instead of the installed one. */
test(
  'with Docker, the agent finds what its start created, and nothing else',
  {
    ...skipIf(notHere, needs('/lib/systemd/systemd', '/usr/sbin/dockerd', 'docker-compose', '/bin/busybox').unmet),
    timeout: 700_000,
  },
  async () => {
    await using machines = await openInstalledMachines(await buildDebianPackage(), ['n1']);
    await packImage(join(machines.shared, 'image'), {});
    const [cases, agent] = [
      join(root, 'test/netns/sandbox/compose-cases'),
      join(root, 'packages/ra/agents/compose/compose'),
    ];
    const script = `${cases} ${agent} ${machines.shared}/image.tar ${process.env['COMPOSE_PLUGIN'] ?? ''}`;
    const { stdout } = await runAsRoot(machines.lab.machine('n1'), script, 480_000);
    const found = [...stdout.matchAll(/^found (\w+): (.*?) ?$/gm)].map(([, name, results]) => [name, results]);
    // Exit codes, and in brackets the number of processes.
    expect(Object.fromEntries(found), stdout).toEqual({
      release_link: '0 0 0 0 0 [0] [1] 0 0 [0]',
      subdirectory: '7 0 0 0 0 [0] [1]',
      removed_containers: '0 0 0 1 0 0 1 0',
      health_and_profile: '0 0 190 0',
      slow_database: '0 0 [1] 0 0 0 [1] 0 /srv/slow/data /var/lib/docker/volumes/slow_store/_data',
      odd_mounts: '/$1 0 /data 0',
    });
  },
);
