package roster;

import java.util.Optional;

/**
 * The member that owns a shard.
 *
 * @param ownerEpoch the fencing token of this ownership
 * @param memberId the member's id
 * @param name its {@linkplain Worker.Builder#name name}, if it has one
 * @param address its {@linkplain Worker.Builder#address address}, if it has one
 */
public record Owner(
    long ownerEpoch, String memberId, Optional<String> name, Optional<String> address) {
  static Owner fromJson(Object entry) {
    var fields = Json.object(entry);
    return new Owner(
        (Long) fields.get("owner_epoch"),
        (String) fields.get("member_id"),
        Optional.ofNullable((String) fields.get("name")),
        Optional.ofNullable((String) fields.get("address")));
  }
}
