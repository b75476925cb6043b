import { nodeIdOf } from '@systole/kernel';
import { expect, test } from 'vitest';
import { readConfiguration } from '../../src/configuration/configuration.ts';
import { preparedLinks } from '../../src/host/messaging/links.ts';

test.each([
  ['n1, n2, n3', 'n2', 'n3'],
  ['n3.example, n1.example, n2.example', 'n2.example', 'n3.example'],
  ['127.0.0.1, 127.0.0.2, 127.0.0.3', '127.0.0.2', '127.0.0.3'],
  ['b, c', 'b', 'c'],
  ['"127.0.0.1:2", "127.0.0.1:3"', '127.0.0.1', '127.0.0.1'],
])('n1 matches the peers [%s] to the other nodes', (peers, second, third) => {
  const text = `cluster: c\nnode: n1\nnodes: [n1, n2, n3]\nkey: /key\nlinks:\n  - address: 127.0.0.1\n    peers: [${peers}]\n`;
  const read = readConfiguration(text, '/systole.yaml');
  if (!read.ok) throw new Error(read.error.join('\n'));
  expect(preparedLinks(read.value).links[0]?.peers).toMatchObject([
    { node: nodeIdOf('n2'), address: { host: second } },
    { node: nodeIdOf('n3'), address: { host: third } },
  ]);
});
