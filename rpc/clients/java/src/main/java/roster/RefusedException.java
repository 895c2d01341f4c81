package roster;

import java.io.IOException;

/** The cluster has said no. After any other IOException, a call may have had its effect. */
public final class RefusedException extends IOException {
    private static final long serialVersionUID = 1;
    private final int status;

    RefusedException(int status, Object message) {
        super(status + ": " + message);
        this.status = status;
    }

    /** The HTTP status. */
    public int status() {
        return status;
    }
}
