/** `systole options`: the shell's own settings. */
import { SystoleError } from '@systole/kernel';
import { didYouMean } from '@systole/language/text/suggest';
import type { Context } from '../shell/context.ts';
import { UsageError } from '../shell/failure.ts';
import { defaultSettings, readSettings, settingNames, valuesOf, writeSettings } from '../shell/settings.ts';

export function showSettings(context: Context, args: readonly string[]): void {
  const [name] = args;
  const settings: Readonly<Record<string, string>> = readSettings();
  if (name !== undefined && settings[name] === undefined)
    throw new SystoleError('notFound', `unknown setting "${name}"${didYouMean(name, settingNames)}`);
  const shown = name === undefined ? settings : { [name]: settings[name] ?? '' };
  context.answer(
    shown,
    Object.entries(shown)
      .map(([key, value]) => `${key}=${value}`)
      .join('\n'),
  );
}

export function changeSetting(_context: Context, args: readonly string[]): void {
  const [name = '', value = ''] = args;
  const allowed = valuesOf(name);
  if (allowed !== undefined && !allowed.includes(value))
    throw new UsageError(`${name} must be ${allowed.join(' or ')}, not "${value}"${didYouMean(value, allowed)}`);
  writeSettings({ ...readSettings(), [name]: value });
}

/** Settings are already saved whenever they change. This command exists for crmsh compatibility. */
export function saveSettings(context: Context): void {
  writeSettings(readSettings());
  context.remark('settings saved');
}

export function resetSettings(_context: Context): void {
  writeSettings(defaultSettings);
}
