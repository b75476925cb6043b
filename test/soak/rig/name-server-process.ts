/** A minimal DNS server. Arguments: its address, the file that holds its mode, and `NAME=ADDRESS` records. */
import { createSocket } from 'node:dgram';
import { readFileSync } from 'node:fs';

const [address = '', modeFile = '', ...pairs] = process.argv.slice(2);
const records = new Map(pairs.map((pair) => pair.split('=') as [string, string]));

const HEADER_BYTES = 12;
const TYPE_A = 1;
const responseCodes = { ok: 0, serverFailure: 2, noSuchName: 3 };

function respond(query: Buffer, isFailing: boolean): Buffer {
  const labels: string[] = [];
  let at = HEADER_BYTES;
  for (let length = query.readUInt8(at); length > 0; length = query.readUInt8(at)) {
    labels.push(query.toString('ascii', at + 1, at + 1 + length));
    at += length + 1;
  }
  const found = isFailing ? undefined : records.get(labels.join('.').toLowerCase());
  const code = isFailing ? 'serverFailure' : found === undefined ? 'noSuchName' : 'ok';
  // A pointer to the name in the question, type A, class IN, a TTL of one second, four bytes of data.
  const answers =
    found !== undefined && query.readUInt16BE(at + 1) === TYPE_A
      ? [Buffer.from([0xc0, HEADER_BYTES, 0, TYPE_A, 0, 1, 0, 0, 0, 1, 0, 4, ...found.split('.').map(Number)])]
      : [];
  const flagsAndCounts = Buffer.from([0x85, 0x80 | responseCodes[code], 0, 1, 0, answers.length, 0, 0, 0, 0]);
  return Buffer.concat([query.subarray(0, 2), flagsAndCounts, query.subarray(HEADER_BYTES, at + 5), ...answers]);
}

const socket = createSocket('udp4', (query, client) => {
  const mode = readFileSync(modeFile, 'utf8');
  if (mode !== 'timeout') socket.send(respond(query, mode === 'failure'), client.port, client.address);
});
socket.bind(53, address, () => console.log('listening'));
