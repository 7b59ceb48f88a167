/** What the plugin needs to find the objects of backups. */

export { componentSave, labelBackupOf } from "./names.ts";
