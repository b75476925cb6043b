/** The settings that protect a volume's data: `--strict` and `--encrypt`. */
import type { Volume, VolumeProtection } from '@systole/cib';

export type Setting = keyof VolumeProtection;

/** A volume is not strict unless it says so, but its encryption can be undecided. */
export const changedSettings = (volume: Volume, wanted: VolumeProtection): readonly Setting[] =>
  (['strict', 'encrypt'] as const).filter(
    (setting) => wanted[setting] !== undefined && wanted[setting] !== { strict: false, ...volume }[setting],
  );

export const optionsFor = (settings: readonly Setting[], wanted: VolumeProtection): readonly string[] =>
  settings.map((setting) => `--${wanted[setting] === true ? '' : 'no-'}${setting}`);
