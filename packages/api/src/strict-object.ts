/** The object schema used for requests and configuration files. */
import { type TObject, type TProperties, Type } from 'typebox';

/** Rejects unknown properties, so that a misspelt one is not silently ignored. */
export const strictObject = <Properties extends TProperties>(properties: Properties): TObject<Properties> =>
  Type.Object(properties, { additionalProperties: false });
