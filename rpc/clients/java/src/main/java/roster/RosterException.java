package roster;

import java.io.IOException;

/** A call of a Client has failed. */
public final class RosterException extends IOException {
    private static final long serialVersionUID = 1;

    /** That of HTTP. With 503 no leader has answered, and the call may have had its effect. */
    public final int status;

    RosterException(Nodes.Answer answer) {
        super(answer.toString());
        status = answer.status();
    }
}
