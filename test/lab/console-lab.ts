/** Starts consoles and a browser in a lab. */
import { chmodSync } from 'node:fs';
import process from 'node:process';
import type { ConsoleAccess, ConsoleLink } from '@systole/api';
import type { Browser } from 'playwright-core';
import { startChromium } from '../../packages/console/test/chromium.ts';
import type { Lab } from './cluster.ts';
import { labPrograms } from './programs.ts';

const waitMs = 60_000;

/** Starts `systole-console` with the command that `console enable` prints. */
export async function startConsole(lab: Lab, node: string, may = 'operate'): Promise<void> {
  const { start = '' } = JSON.parse(
    await lab.systole(node, 'console', 'enable', '--may', may, '--json'),
  ) as ConsoleAccess;
  const path = `${labPrograms()}:${process.env['PATH'] ?? ''}`;
  const output: string[] = [];
  lab
    .machine(node)
    .start(['sh', '-c', `exec ${start}`], (line) => void output.push(line), { ...process.env, PATH: path });
  await lab.until(
    `the console of ${node} is listening`,
    () => output.some((line) => line.includes('listening on')),
    waitMs,
  );
}

/** Chromium runs in the network namespace of the lab's client. */
export async function startBrowser(lab: Lab): Promise<Browser> {
  const inside = await lab.file('chromium', `#!/bin/sh\nexec nsenter -t ${lab.client.pid} -n /usr/bin/chromium "$@"\n`);
  chmodSync(inside, 0o755);
  return await startChromium(inside);
}

export const consoleLink = async (lab: Lab, node: string): Promise<string> =>
  (JSON.parse(await lab.systole(node, 'console', 'link', '--json')) as ConsoleLink).url;
