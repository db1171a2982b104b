import { Option } from 'commander';
import type { ConfigClient, Latchkey, LayeredConfig } from '@latchkey/sdk';

export type LayersFlag = { readonly layers?: readonly string[] };

export const layersOption = (): Option =>
  new Option('--layers <namespaces>', 'namespaces that this one overrides, lowest first: base,production').argParser(
    (text) => text.split(',').map((name) => name.trim()),
  );

export const viewOf = (latchkey: Latchkey, namespace: string, { layers }: LayersFlag): ConfigClient | LayeredConfig =>
  layers === undefined ? latchkey.config(namespace) : latchkey.layers([...layers, namespace]);
