/**
 * Keeps what a failing check has printed in a file on its node, which `systole service logs` reads. That output may contain any secret,
 * so it is never part of a reason, which every reader of the cluster sees.
 */
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { checkOutputPath } from './output-path.ts';

type Environment = Readonly<Record<string, string | undefined>>;

/** An empty `output` deletes the file. `log` receives an error, because the check's result matters more. */
export function keepOutput(environment: Environment, output: string, log: (line: string) => void): void {
  const resource = environment['OCF_RESOURCE_INSTANCE'];
  if (resource === undefined) return;
  const path = checkOutputPath(environment['HA_RSCTMP'] || undefined, resource, 'health');
  try {
    if (output === '') return existsSync(path) ? rmSync(path, { force: true }) : undefined;
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, `${output}\n`, { mode: 0o600 });
  } catch (error) {
    log(String(error));
  }
}
