/**
 * Runs Roster's workers in a Spring Boot application.
 *
 * <p>{@link roster.spring.RosterAutoConfiguration} describes the beans, and {@link
 * roster.spring.RosterProperties} the properties.
 */
package roster.spring;
