- name: Manual
  href: manual/
- name: API
  href: api/
  topicUid: HarmonyDB.Hosting
