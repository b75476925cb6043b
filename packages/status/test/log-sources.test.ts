import { expect, test } from 'vitest';
import { loggingServices } from '../src/log-sources.ts';
import { cluster, present } from './resilience-support.ts';

const cib = cluster([
  'primitive www systemd:nginx',
  'primitive app ocf:systole:command params command=app',
  'primitive db ocf:heartbeat:pgsql params logfile=/srv/db/server.log',
  'primitive spy ocf:heartbeat:Dummy params log=/etc/shadow logfile=/var/log/../../etc/shadow',
  'primitive stack ocf:systole:compose params directory=/srv/stack',
  'primitive kv systemd:redis-server',
  'group shop app www',
]);

const sourcesOf = (id: string): readonly unknown[] =>
  loggingServices(cib, id, 'n1', present).flatMap(({ sources }) => sources);

test('a group has the logs of all its members', () => {
  expect(sourcesOf('shop')).toEqual(
    expect.arrayContaining([{ tags: ['app'] }, { unit: 'nginx.service' }, { file: '/var/log/nginx/error.log' }]),
  );
});

test("Debian's Redis logs to a directory that is not named after its unit", () => {
  expect(sourcesOf('kv')).toContainEqual({ file: '/var/log/redis/redis-server.log' });
});

test('a parameter can name a log file, but no other file', () => {
  expect(sourcesOf('db')).toEqual([{ file: '/srv/db/server.log' }]);
  expect(sourcesOf('spy')).toEqual([]);
});

test('a Compose project has the logs of its containers, and the secrets of its .env file', () => {
  expect(loggingServices(cib, 'stack', 'n1', present)).toMatchObject([
    { sources: [{ composeDirectory: '/srv/stack' }], environments: [{ file: '/srv/stack/.env' }] },
  ]);
});
