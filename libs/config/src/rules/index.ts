export { layersView, type LayersViewKind } from './layers-view.js';
export { isFolder, keysAbove, MergedLayers, withOverriddenFields, type LayerSetting } from './merge-layers.js';
export { variableName } from './variable-name.js';
export { FLAG_FIELDS } from './flag-fields.js';
export { SecretNames, spellingOf, type SecretValueOf } from './secret-names.js';
export { hiddenSettings, isOverwritten, withChanges, type Guarded, type Hidden } from './hidden-settings.js';
export { editDistance } from './edit-distance.js';
export { bareName, isSlipOf, respelledKey } from './slips.js';
