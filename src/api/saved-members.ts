/** Checks the options of a saved filter. It is a file of its own, so that planning other filters loads no schemas. */
import { type Checked, checked } from './check.js';
import { SavedMembersSchema } from './scan-request.js';

export function checkedSavedMembers(members: unknown): Checked<typeof SavedMembersSchema> {
  return checked(SavedMembersSchema, members);
}
