import { expect, test } from 'vitest';
import { parseCorosyncConf, translate, type Translated } from '../src/corosync-conf.ts';

const around = {
  own: ['127.0.0.1', '10.0.0.2', '10.1.0.2'],
  resolve: (host: string) => ({ beta: '10.0.0.2' })[host],
  names: new Map([['3', 'gamma']]),
  port: 5415,
};

function translated(text: string): Translated {
  const conf = parseCorosyncConf(text);
  if (!conf.ok) throw new Error(conf.error);
  const result = translate(conf.value, around);
  if (!result.ok) throw new Error(result.error);
  return result.value;
}

const node = (id: number, more: string): string => `node {\n nodeid: ${id}\n ${more}\n}\n`;

test('translates two rings, names, votes and link priorities, using another port', () => {
  const { settings, notes } = translated(`
    # Made by hand
    totem {
      version: 2
      cluster_name: shop
      token: 12000
      interface {
        linknumber: 1
        knet_link_priority: 5
      }
    }
    nodelist {
      ${node(1, 'name: alpha\n ring0_addr: 10.0.0.1\n ring1_addr: 10.1.0.1\n quorum_votes: 2')}
      ${node(2, 'name: beta\n ring0_addr: beta\n ring1_addr: 10.1.0.2')}
      ${node(3, 'ring0_addr: 10.0.0.3\n ring1_addr: 10.1.0.3')}
    }
    quorum {
      provider: corosync_votequorum
      wait_for_all: 1
      auto_tie_breaker: 1
      auto_tie_breaker_node: 2 1
      device {
        model: net
      }
    }`);
  expect(settings).toEqual({
    cluster: 'shop',
    node: 'beta',
    nodes: ['alpha', 'beta', 'gamma'],
    links: [
      { id: 0, address: '10.0.0.2', peers: ['10.0.0.1', '10.0.0.3'], port: 5415 },
      { id: 1, address: '10.1.0.2', peers: ['10.1.0.1', '10.1.0.3'], port: 5415, priority: 5 },
    ],
    timing: { profile: 'wan' },
    quorum: { wait_for_all: true, auto_tie_breaker: ['beta', 'alpha'], votes: { alpha: 2 } },
  });
  expect(notes).toEqual([expect.stringContaining('systole-arbiter')]);
});

test('keeps two-node mode', () => {
  const text = `nodelist {\n${node(1, 'name: a\n ring0_addr: 10.0.0.1')}${node(2, 'name: b\n ring0_addr: 10.0.0.2')}}\nquorum {\n two_node: 1\n}`;
  expect(translated(text)).toMatchObject({ settings: { node: 'b', quorum: { two_node: true } }, notes: [] });
});

test.for([
  ['totem {\n version 2\n}', 'line 2: expected a value or a section, found "version 2"'],
  ['totem {\n version: 2', 'the section "totem" is never closed'],
  ['}', 'line 1: expected a value or a section, found "}"'],
] as const)('%j is not a valid corosync.conf', ([text, problem]) => {
  expect(parseCorosyncConf(text)).toEqual({ ok: false, error: problem });
});

test.for([
  ['totem {\n}', 'no nodelist'],
  [`nodelist {\n${node(1, 'name: a\n ring0_addr: 10.9.9.9')}}`, 'none of its nodes has an address of this machine'],
  [`nodelist {\n${node(9, 'ring0_addr: 10.0.0.2')}}`, 'node 9 has no name'],
] as const)('%j is refused with the reason', ([text, problem]) => {
  const conf = parseCorosyncConf(text);
  expect(conf.ok && translate(conf.value, around)).toMatchObject({
    ok: false,
    error: expect.stringContaining(problem) as string,
  });
});
