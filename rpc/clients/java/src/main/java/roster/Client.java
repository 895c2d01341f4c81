package roster;

import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;

/** The nodes, with the calls of routers and operators. A worker needs none of these. */
public final class Client extends Nodes {
    /** The member that has a shard. Its name and its address may be null. */
    public record Owner(long ownerEpoch, String member, String name, String address) {}

    public Client(List<String> nodes) { super(nodes); }

    /** Makes the shards that do not exist yet, and the topic if need be. */
    public void createShards(String topic, Collection<String> names) throws RosterException {
        call("POST", "/v1/topics/" + quote(topic) + "/shards", Map.of("create", names));
    }

    /** Asks their owners to stop. Then the shards go, with their progress. */
    public void deleteShards(String topic, Collection<String> names) throws RosterException {
        call("POST", "/v1/topics/" + quote(topic) + "/shards", Map.of("delete", names));
    }

    /** Looks up the owner of "topic/name". */
    public Optional<Owner> owner(String group, String shard) throws RosterException {
        var path = "/v1/groups/" + quote(group) + "/owners/" + quote(shard).replace("%2F", "/");
        return Optional.ofNullable(ownerOf(Json.object(call("GET", path, null).get("owners"))
                .get(shard)));
    }

    /** Shows all owners, now and after each change, while goesOn says so. It outlasts outages. */
    public void watch(String group, Predicate<Map<String, Owner>> goesOn)
            throws RosterException, InterruptedException {
        var path = "/v1/groups/" + quote(group) + "/owners?wait_ms=" + HOLD_MS + "&version=";
        var owners = new HashMap<String, Owner>();
        for (Object version = null; !Thread.interrupted(); ) {
            var answer = attempt("GET", path + (version == null ? 0 : version), null,
                    HOLD_MS + ANSWER_MS);
            if (answer.status() == 503) continue;
            var told = toldBy(answer);
            if (told.get("version").equals(version)) continue;
            version = told.get("version");
            if (!told.containsKey("since")) owners.clear();
            Json.object(told.get("owners")).forEach(
                    (shard, owner) -> owners.compute(shard, (id, old) -> ownerOf(owner)));
            if (!goesOn.test(Map.copyOf(owners))) return;
        }
        throw new InterruptedException();
    }

    /** Makes any call, at whichever node answers it. The body may be null. An interrupt ends it. */
    public Map<String, Object> call(String method, String path, Map<String, ?> body)
            throws RosterException {
        return toldBy(ask(method, path, body));
    }

    private static Map<String, Object> toldBy(Answer answer) throws RosterException {
        if (answer.status() >= 300) throw new RosterException(answer);
        return answer.told();
    }

    private static Owner ownerOf(Object told) {
        var it = Json.object(told);
        return told == null ? null : new Owner((Long) it.get("owner_epoch"),
                (String) it.get("member"), (String) it.get("name"), (String) it.get("address"));
    }
}
