/** A web server in front of a program that hangs, as PHP-FPM can. Real systemd. */
import { expect, test } from 'vitest';
import { SystemdCluster } from '../lab/systemd-cluster.ts';
import { buildDebianPackage } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { notHere } from './cluster.ts';

const install = String.raw`
printf '%s\n' '#!/bin/sh' 'sed "/^.$/q" >/dev/null; printf "HTTP/1.0 200 OK\r\n\r\n"' >/usr/local/bin/respond
chmod +x /usr/local/bin/respond; cd /etc/systemd/system
unit() { printf '%s\n' [Service] "ExecStart=$2" SuccessExitStatus=143 "ExecStartPre=sh -c 'echo >>/run/$1-starts'" >$1.service; }
unit store 'sleep infinity'
unit pool 'socat UNIX-LISTEN:/run/pool.sock,fork,unlink-early EXEC:/usr/local/bin/respond'
unit proxy 'socat TCP-LISTEN:8080,fork,reuseaddr UNIX-CONNECT:/run/pool.sock'
systemctl daemon-reload`;

test(
  'a frozen backend is restarted with its web server, and the program before it keeps running',
  { ...skipIf(notHere, needs('/lib/systemd/systemd', 'socat').unmet), timeout: 400_000 },
  async () => {
    await using cluster = await SystemdCluster.open(await buildDebianPackage(), ['n1']);
    const sh = (script: string): Promise<string> => cluster.sh('n1', script);
    const runOf = (unit: string): Promise<string> => sh(`systemctl show --value -p InvocationID ${unit}`);
    await sh(install);
    await cluster.form();
    await cluster.configure('property fencing-enabled=false');
    await sh('systole service add site --unit store --unit pool --unit proxy --check http://localhost:8080/ --no-data');
    const [store, pool] = [await runOf('store'), await runOf('pool')];

    await sh('systemctl kill --signal=STOP pool');
    const polling = { timeout: 120_000, interval: 1000 };
    await expect.poll(async () => [pool, ''].includes(await runOf('pool')), polling).toBe(false);
    await expect.poll(() => sh('systole service list || true'), polling).toMatch(/site +healthy/);
    expect(await sh('systole history events')).toContain('pool.service is not accepting its connections');
    expect(await sh('wc -l </run/proxy-starts')).toBe('2');
    expect(await runOf('store')).toBe(store);
  },
);
