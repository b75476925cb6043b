/** The unit of a database server keeps the sandbox of the distribution's unit, but never hides the server's own files. */
import { mkdirSync, mkdtempDisposableSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { readUnitFiles } from '../../drivers/replication/launcher.ts';
import { formatServerUnit, type ServerUnit } from '../../drivers/replication/server-unit.ts';

const original = `[Unit]
After=network.target
[Service]
Type=notify
ExecStart=/bin/sh -c "one \\
  Two=2"
ExecStartPost=/bin/true
Restart=always
User=other
RuntimeDirectory=db
# MemoryMax=1
LimitNOFILE=65535
ProtectHome=true
PrivateTmp=true
NoExecPaths=/
ReadWritePaths=-/run/db-%i
SystemCallFilter=~ @privileged
[Install]
WantedBy=multi-user.target`;

function linesOf(changes: Partial<ServerUnit> = {}): readonly string[] {
  return formatServerUnit({
    description: 'db',
    sources: [original, '[Service]\nFutureSandbox=yes\nIPAddressDeny=any'],
    instance: 'b',
    user: 'db',
    program: '/usr/bin/db',
    argv: ['db'],
    resource: 'db',
    runtime: '/run/db',
    writable: ['/srv/db'],
    readable: [],
    openFiles: 1024,
    ...changes,
  }).split('\n');
}

test('everything is inherited but what starts, stops or isolates the server', () => {
  const lines = linesOf();
  expect(lines.slice(lines.indexOf('TasksMax=infinity') + 1, lines.indexOf('Type=exec'))).toEqual([
    'LimitNOFILE=65535',
    'ProtectHome=true',
    'PrivateTmp=true',
    'NoExecPaths=/',
    'ReadWritePaths=-/run/db-b',
    'SystemCallFilter=~ @privileged',
    'FutureSandbox=yes',
    'ReadWritePaths="-/srv/db"',
    'ExecPaths="-/usr/bin/db"',
  ]);
});

test('the server can use its files, its modules and all of its connections', () => {
  expect(linesOf({ writable: ['/home/db'] })).not.toContain('ProtectHome=true');
  expect(linesOf({ readable: ['/var/tmp/key'] })).not.toContain('PrivateTmp=true');
  expect(linesOf({ readable: ['/opt/json.so', '/homely'] })).toEqual(
    expect.arrayContaining(['ExecPaths="-/opt/json.so"', 'ProtectHome=true']),
  );
  expect(linesOf({ openFiles: 100_000 }).findLast((line) => line.startsWith('LimitNOFILE'))).toBe('LimitNOFILE=100000');
});

test('systemd expands nothing in the arguments', () => {
  expect(linesOf({ argv: ['db', '', 'a "b"', '$HOME%i', ';'] })).toContain(
    String.raw`ExecStart="@/usr/bin/db" "db" "" "a \"b\"" "$$HOME%%i" ";"`,
  );
});

test("a masked instance has its template's file, and the drop-ins that are not overridden", async () => {
  using work = mkdtempDisposableSync(join(tmpdir(), 'systole-units-'));
  const files = [
    'lib/db@.service',
    'lib/db@.service.d/2.conf',
    'etc/db@.service.d/2.conf',
    'lib/db@b.service.d/1.conf',
  ];
  for (const name of files) {
    mkdirSync(dirname(join(work.path, name)), { recursive: true });
    writeFileSync(join(work.path, name), name);
  }
  symlinkSync('/dev/null', join(work.path, 'etc/db@b.service'));
  const directories = ['etc', 'lib'].map((name) => join(work.path, name));
  expect(await readUnitFiles('db@b', directories)).toEqual([files[0], files[3], files[2]]);
  expect(await readUnitFiles('other', directories)).toEqual([]);
});
