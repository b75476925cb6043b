/**
 * A client with a connection pool: `database-writer.ts redis|sentinel|mariadb HOST,… EVERY_MS FIRST_NUMBER`. It starts one write in each
 * interval, and prints the number and the time of each acknowledged one. It never waits for an earlier write, so its timeouts do not
 * affect a measurement.
 */
import process from 'node:process';
import { type Connection, connectorFor } from './database-connections.ts';

const [protocol = '', hostList = '', everyMs, firstNumber] = process.argv.slice(2);
const hosts = hostList.split(',');
const connect = connectorFor(protocol);
const timeoutMs = 1000;

const idle: Connection[] = [];

/** A failed write is what a client sees of an outage. It is not acknowledged, and its connection is not used again. */
async function attempt(number: number): Promise<void> {
  let connection = idle.pop();
  try {
    connection ??= await connect(hosts[number % hosts.length] ?? '', timeoutMs);
    await connection.write(number);
    console.log(`${number} ${Date.now()}`);
    idle.push(connection);
  } catch {
    connection?.close();
  }
}

let number = Number(firstNumber);
setInterval(() => void attempt((number += 1)), Number(everyMs));
