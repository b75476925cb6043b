/** `crm_resource --constraints` and `--stack`: the location and colocation constraints that apply to a resource. */
import { formatScore, type XmlOutput } from '@systole/cib';
import { type Instance, readConstraints, topOf } from '@systole/pe';
import { type CommandOutput, success } from '../call/command-context.ts';
import { element } from '../call/result-xml.ts';
import type { CallAbout } from './call.ts';

type Side = 'primary' | 'dependent';

export function showConstraints({ args, command, state, resource }: CallAbout): CommandOutput { throw new Error('REWRITE'); }
