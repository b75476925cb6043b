/** Locates koffi, which the build does not contain. It is beside the programs in a package, and further up after an installation with npm. */
import { findPackageJSON } from 'node:module';
import { dirname } from 'node:path';
import process from 'node:process';

/** Maps the places that a copy of `program` needs to the directories that it now loads. */
export function nativeModulesOf(program: string): ReadonlyMap<string, string> {
  const koffi = findPackageJSON('koffi', program) ?? '';
  const binary = `@koromix/koffi-linux-${process.arch}`;
  return new Map([
    ['node_modules/koffi', dirname(koffi)],
    [`node_modules/${binary}`, dirname(findPackageJSON(binary, koffi) ?? '')],
  ]);
}
