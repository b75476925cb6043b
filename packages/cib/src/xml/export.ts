/** Exports a CIB as Pacemaker XML. Whatever `importCib` reads is exported with the same meaning. */
import type { Cib } from '../model/cib.ts';
import type { Configuration } from '../model/configuration.ts';
import { toXmlStatus } from './convert-status.ts';
import { writeConfiguration } from './write-configuration.ts';
import { writeStatus } from './write-status.ts';
import { type Output, writeXml } from './writer.ts';

/** The newest schema common to Pacemaker 2.1 and 3.0 that covers everything that is exported. */
export const schemaWritten = 'pacemaker-3.9';
export const pacemakerFeatureSet = '3.19.0';

/** Exports the whole document. Missing header attributes get the values that Pacemaker's tools require. */
export const exportCib = (cib: Cib): string => writeXml(treeOf(cib));

/** The document as an element tree, which is also what ACL permissions select from. */
export function treeOf(cib: Cib): Output {
  const { version, header } = cib;
  return {
    name: 'cib',
    attributes: {
      crm_feature_set: header.featureSet ?? pacemakerFeatureSet,
      'validate-with': schemaOf(header.validateWith),
      admin_epoch: String(version.adminEpoch),
      epoch: String(version.epoch),
      num_updates: String(version.updates),
      'have-quorum': header.hasQuorum === undefined ? undefined : header.hasQuorum ? '1' : '0',
      'dc-uuid': header.dcId,
      'execution-date': header.executionDate === undefined ? undefined : String(header.executionDate),
      'cib-last-written': header.lastWritten,
      'update-origin': header.updateOrigin,
      'update-client': header.updateClient,
      'update-user': header.updateUser,
      ...header.other,
    },
    children: [writeConfiguration(cib.configuration), writeStatus(toXmlStatus(cib.status))],
  };
}

/** Exports only the `<configuration>` element. */
export const exportConfiguration = (configuration: Configuration): string =>
  writeXml(writeConfiguration(configuration));

/** An imported document keeps its schema version, unless the import has upgraded it to a newer one. */
const schemaOf = (schema: string | undefined): string =>
  schema !== undefined && /^pacemaker-3\.(?:9|10)$/.test(schema) ? schema : schemaWritten;
