/**
 * The suite's 32 clients: `clients.ts PROTOCOL SERVICE_ADDRESS NODE_ADDRESS,… FIRST_NUMBER`. Each makes one write after another, and
 * prints the number and the time of each acknowledged one.
 */
import { existsSync } from 'node:fs';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Connection, connectorFor } from '../../lab/database-connections.ts';

const [protocol = '', serviceAddress = '', nodeAddresses = '', firstNumber] = process.argv.slice(2);
const connect = connectorFor(protocol);

/** Without a pause, the clients would take the CPU time that the cluster's heartbeats need. */
const pauseMs = 100;
/** While this file exists, they do not pause. Only then do commit groups have many members. */
const rushFile = '/run/rush';
const reconnectMs = 1500;

/** Those that use the nodes' own addresses stay connected to an isolated primary after it has released the service address. */
const groups = [
  { count: 8, hosts: [serviceAddress], timeoutMs: 3000 },
  { count: 8, hosts: [serviceAddress], timeoutMs: 60_000 },
  { count: 16, hosts: nodeAddresses.split(','), timeoutMs: 60_000 },
];

let lastNumber = Number(firstNumber);

/** A failed write is what a client sees of an outage. It is not acknowledged, and the client tries its next address. */
async function writeUntilFailure(host: string, timeoutMs: number): Promise<void> {
  let connection: Connection | undefined;
  try {
    for (connection = await connect(host, timeoutMs); ; await sleep(existsSync(rushFile) ? 0 : pauseMs)) {
      const number = (lastNumber += 1);
      await connection.write(number);
      console.log(`${number} ${Date.now()}`);
    }
  } catch {
    connection?.close();
  }
}

async function runClient(hosts: readonly string[], timeoutMs: number): Promise<never> {
  for (; ; await sleep(reconnectMs)) for (const host of hosts) await writeUntilFailure(host, timeoutMs);
}

for (const { count, hosts, timeoutMs } of groups)
  for (let client = 0; client < count; client++) void runClient(hosts, timeoutMs);
