import { type KeySource, loadMasterKeys, type MasterKeys, readKeySource } from '@holdfast/encryption';
import { addReloadable } from '@holdfast/service';

/**
 * Makes a reload fail while the source of the master keys has one that this node has not taken, because only a restart does
 * that. Removing an old key, as at the end of a rotation, needs no restart.
 *
 * @param source as it was at the start
 * @returns ends the checks
 */
export function checkMasterKeysOnReload(inUse: MasterKeys, source: KeySource): () => void {
  return addReloadable({
    variables: ['HOLDFAST_ENCRYPTION_KEY'],
    async reload() {
      const { encryptionKey = source.encryptionKey } = readKeySource(process.env);
      const { activeId, ids } = (await loadMasterKeys({ ...source, encryptionKey })) ?? inUse;
      if (activeId === inUse.activeId && ids.every((id) => inUse.ids.includes(id))) return undefined;
      const variable = `HOLDFAST_ENCRYPTION_KEY${encryptionKey === undefined ? '_COMMAND' : ''}`;
      return `${variable}: has a new master key, which only a restart applies; the active one is still ${inUse.activeId}`;
    },
  });
}
