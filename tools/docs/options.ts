/** The reference of cluster properties, meta attributes and other options, from the option tables. */
import {
  alertMeta,
  clusterOptions,
  fenceParameters,
  nodeAttributes,
  offeredNames,
  operationAttributes,
  type OptionDefinition,
  type OptionTable,
  resourceMeta,
} from '@systole/cib';
import { blocks, code, type Row, type Sections, table } from './markdown.ts';

const tables: Readonly<Record<string, OptionTable>> = {
  'Cluster properties': clusterOptions,
  'Resource meta attributes': resourceMeta,
  'Operation attributes': operationAttributes,
  'Fence device parameters': fenceParameters,
  'Alert meta attributes': alertMeta,
  'Node attributes': nodeAttributes,
};

const otherActions =
  'The actions `off`, `on`, `list`, `monitor` and `status` have the same three parameters as `reboot`, such as `pcmk_off_action`, ' +
  '`pcmk_monitor_timeout` and `pcmk_status_retries`.';

export function optionSections(): Sections {
  const supported = Object.entries(tables).map(([title, options]) => {
    const offered = offeredNames(options);
    const rows = Object.entries(options).flatMap(([name, option]) =>
      offered.includes(name) ? rowsOf(name, option) : [],
    );
    const note = options === fenceParameters ? otherActions : '';
    return blocks(`## ${title}`, table(['Name', 'Values', 'Default', 'Description'], rows), note);
  });
  const unsupported = Object.entries(tables).flatMap(([title, options]) =>
    Object.entries(options).flatMap(([name, { unsupported: reason }]) =>
      reason === undefined ? [] : [[code(name), title, reason]],
    ),
  );
  const recorded = Object.entries<OptionDefinition>(clusterOptions)
    .filter(([, { isInternal }]) => isInternal === true)
    .map(([name, { help }]) => [code(name), `${help}.`]);
  return {
    options: blocks(...supported),
    unsupported: table(['Name', 'Kind', 'Reason'], unsupported),
    recorded: table(['Name', 'Description'], recorded),
  };
}

/** Each action of a fence device has the same three parameters, so those of `reboot` represent all of them. */
function rowsOf(name: string, option: OptionDefinition): readonly Row[] {
  const isOtherAction = /^pcmk_(?:off|on|list|monitor|status)_(?:action|timeout|retries)$/u.test(name);
  return isOtherAction ? [] : [row(name, option)];
}

function row(name: string, option: OptionDefinition): Row {
  const { type, formerNames = [], help, defaultHelp, default: fixed = '' } = option;
  const aliases = Object.entries(type.aliases ?? {}).map(([word, meaning]) => ` ${code(word)} means ${code(meaning)}.`);
  return [
    code(name) + formerNames.map((former) => ` (formerly ${code(former)})`).join(''),
    type.kind === 'choice' ? (type.choices ?? []).map(code).join(', ') : type.description,
    defaultHelp ?? (fixed === '' ? 'none' : code(fixed)),
    `${help}.${aliases.join('')}${option.allowsDateRules === true ? ' Date rules apply.' : ''}`,
  ];
}
