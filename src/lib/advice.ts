/** For a member whose data is unusable. It cannot know whether another copy exists. */
export const replaceMemberAdvice =
  "Move the data dir and any --wal-dir aside, and keep them: they may be the last copy. " +
  "If the other members have a quorum, remove this member and add it again. " +
  "Otherwise recover the quorum on another member, or restore a snapshot";
