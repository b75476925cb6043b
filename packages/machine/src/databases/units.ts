/** Takes the distribution's units of a database server out of service. */
import { existsSync } from 'node:fs';
import { SystoleError } from '@systole/kernel';
import { runFileSync } from '../system/run-file.ts';
import type { LocalDatabase } from './local-database.ts';

export const hasSystemd = (): boolean => existsSync('/run/systemd/system');

export function systemctl(verb: string, unit: string | undefined): void {
  if (unit === undefined || !hasSystemd()) return;
  const { status, stderr, error } = runFileSync('systemctl', [verb, unit]);
  if (status !== 0)
    throw new SystoleError('failed', `systemctl ${verb} ${unit} failed: ${error?.message ?? stderr.trim()}`);
}

/** Undefined if there is no such unit. */
export function unitState(unit: string | undefined): string | undefined {
  const state = unit !== undefined && hasSystemd() ? runFileSync('systemctl', ['is-enabled', unit]).stdout.trim() : '';
  return state === '' || state === 'not-found' ? undefined : state;
}

export const isUnitActive = (unit: string | undefined): boolean =>
  unit !== undefined && hasSystemd() && runFileSync('systemctl', ['is-active', '--quiet', unit]).status === 0;

/** An alias of a masked unit is reported as masked, although it has no mask of its own. */
export const unmaskedCompanions = ({ companions }: LocalDatabase): readonly string[] =>
  hasSystemd() ? companions.filter((unit) => !existsSync(`/etc/systemd/system/${unit}`)) : [];

/** A socket would start the server again. */
export function stopUnits({ unit, companions }: LocalDatabase): void {
  for (const one of [...companions.filter((name) => name.endsWith('.socket')), unit])
    if (unitState(one) !== undefined) systemctl('stop', one);
}

/** Afterwards, neither a boot nor a package update starts the server, and the package's scripts can still stop each of its units. */
export function maskUnits(server: LocalDatabase): void {
  const state = unitState(server.unit);
  if (state === undefined) return;
  if (state === 'enabled') systemctl('disable', server.unit);
  if (state !== 'masked') systemctl('mask', server.unit);
  for (const unit of unmaskedCompanions(server)) systemctl('mask', unit);
}
