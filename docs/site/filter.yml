apiRules:
  # etcd's messages are generated from its .proto files.
  - exclude:
      uidRegex: ^HarmonyDB\.Server\.(Etcd|Mvcc)$
      type: Namespace
  # Members that every record, object or exception has.
  - exclude:
      hasAttribute:
        uid: System.Runtime.CompilerServices.CompilerGeneratedAttribute
      uidRegex: \.(Deconstruct|EqualityContract|Equals|GetHashCode|PrintMembers|ToString|op_\w+|#ctor)\b
  - exclude:
      uidRegex: ^System\.(Object|ValueType|Exception)\.
      type: Member
